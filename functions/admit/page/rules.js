// What the rules of an offer allow. The server decides; this only predicts.

import { isMe } from "muster/header.js";
import { rulesOf } from "muster/offers.js";
import { approversInWords, areEnough } from "muster/words.js";

/** @import { Offer, Rule } from "muster/answers.js" */

/** @param {Rule} rule @param {string} role empty for none */
export function allowsRole(rule, role) {
  const form = (/** @type {string} */ pattern) =>
    new RegExp(`^${pattern.replace(/[.+?^${}()|[\]\\]/g, "\\$&").replaceAll("*", ".*")}$`, "u");
  return rule.roles.length === 0 ? role === "" : rule.roles.some((pattern) => form(pattern).test(role));
}

/** The roles of a rule, with the existing ones in place of its patterns. @param {Rule} rule @param {string[]} existing */
export function namedRoles(rule, existing) {
  return [...new Set([...rule.roles.filter((one) => !one.includes("*")), ...existing.filter((one) => allowsRole(rule, one))])];
}

/** @param {Rule} rule @returns {string} */
export function rolesInWords(rule) {
  return rule.roles.includes("*") ? "any role" : rule.roles.join(", ") || "no role";
}

/** @param {Rule} rule @param {string} subject @returns {string} */
export function approvalInWords(rule, subject) {
  if (rule.break_glass) return "In an emergency, no approval is needed. Muster tells the approvers.";
  const others = rule.approvers.filter((name) => !isMe(name) && name.toLowerCase() !== subject.toLowerCase());
  if (!areEnough(rule.approvals, others)) return "The rule has too few other approvers, so Muster refuses the request.";
  return approversInWords(rule.approvals, others);
}

/** @param {Offer} offer */
export function hasRolePattern(offer) {
  return rulesOf(offer).some((rule) => rule.roles.some((one) => one.includes("*")));
}
