// States of the API in words, each with the colour that it is shown in.

import { element, outside } from "muster/elements.js";

/** @import { MergeRequest } from "muster/answers.js" */

/** @type {Record<string, [string, string]>} */
export const REQUEST_STATES = {
  WAITING: ["waiting", "wait"],
  IN_BATCH: ["in a batch", "run"],
  MERGED: ["merged", "good"],
  REJECTED: ["rejected", "bad"],
  FAILED: ["failed", "bad"],
  WITHDRAWN: ["withdrawn", "none"],
  CLOSED: ["closed", "none"],
  superseded: ["superseded", "none"],
};

/** @type {Record<string, [string, string]>} */
export const PROPOSAL_STATES = {
  OPEN: ["waits for approval", "wait"],
  APPROVED: ["approved", "good"],
  DENIED: ["denied", "bad"],
  WITHDRAWN: ["withdrawn", "none"],
  EXPIRED: ["not decided in time", "none"],
  REFUSED: ["refused", "bad"],
};

/** @type {Record<string, [string, string]>} */
export const ACCESS_STATES = {
  REVOKING: ["is being revoked", "run"],
  FAILED: ["revoke failed", "bad"],
};

/** @type {Record<string, string>} */
export const ACCESS_NOW = {
  APPLYING: "not granted yet",
  ACTIVE: "active",
  CHANGING: "active, and a change of it waits",
  REVOKING: "is being removed",
  REJECTED: "not granted",
  FAILED: "its last request has failed",
  CLOSED: "ended",
};

/** @type {Record<string, [string, string]>} */
export const BATCH_STATES = {
  RUNNING: ["running", "run"],
  BLOCKED: ["blocked", "bad"],
  SUCCEEDED: ["merged", "good"],
  FAILED: ["failed", "bad"],
};

/** @type {Record<string, [string, string]>} */
export const OUTCOMES = {
  merged: ["merged", "good"],
  requeued: ["sent back to the queue", "none"],
  rejected: ["rejected", "bad"],
  failed: ["failed", "bad"],
  withdrawn: ["withdrawn", "none"],
  expelled: ["rejected before the commit", "bad"],
};

/**
 * A state as a coloured label. One that this page does not know is shown as the API names it.
 * @param {Record<string, [string, string]>} states
 * @param {string} name
 * @returns {HTMLElement}
 */
export function label(states, name) {
  const [text, colour] = states[name] ?? [name, "none"];
  return state(text, colour);
}

/** @param {string} text @param {string} colour */
export function state(text, colour) {
  return element("span", { class: `state ${colour}` }, text);
}

export function breakGlass() {
  return state("break-glass", "bad");
}

/** @param {string} text */
export function capitalized(text) {
  return text.charAt(0).toUpperCase() + text.slice(1);
}

/**
 * Text of the server with a full stop, and with a capital letter unless it begins with a name or a path.
 * @param {string} text
 * @returns {string}
 */
export function sentence(text) {
  const begun = text.replace(/^[a-z](?=[a-z]*[ ,])/, (letter) => letter.toUpperCase());
  return /[.!?]$/.test(begun) ? begun : `${begun}.`;
}

/**
 * @param {number} number
 * @param {string} noun
 */
export function counted(number, noun) {
  return `${number} ${noun}${number === 1 ? "" : "s"}`;
}

/**
 * A length of time in its two largest units, such as "1 day 12 hours".
 * @param {number} seconds
 * @returns {string}
 */
export function period(seconds) {
  /** @type {[number, string][]} */
  const units = [[seconds / 86400, "day"], [(seconds % 86400) / 3600, "hour"], [(seconds % 3600) / 60, "minute"], [seconds % 60, "second"]];
  return units.filter(([number]) => number >= 1).slice(0, 2).map(([number, unit]) => counted(Math.floor(number), unit)).join(" ");
}

/**
 * @param {Record<string, unknown> | null | undefined} attributes
 * @returns {string} such as "reader, team: core"; empty if there are none
 */
export function attributesInWords(attributes) {
  const { role, ...others } = attributes ?? {};
  const text = (/** @type {unknown} */ value) => (typeof value === "string" ? value : JSON.stringify(value));
  return [...(role ? [text(role)] : []), ...Object.entries(others).map(([name, value]) => `${name}: ${text(value)}`)].join(", ");
}

const GROUP = /^group:/;

/**
 * A group can have any number of members.
 * @param {number} needed
 * @param {string[]} approvers
 */
export function areEnough(needed, approvers) {
  return approvers.length >= needed || approvers.some((name) => GROUP.test(name));
}

/**
 * Who must approve, as a sentence.
 * @param {number} needed
 * @param {string[]} approvers
 */
export function approversInWords(needed, approvers) {
  if (needed === 0) return "No approval is needed.";
  if (!areEnough(needed, approvers)) {
    return `${approvers.length === 0 ? "Nobody" : "Too few persons"} can approve it. Withdraw it, or have an approver added to its rule.`;
  }
  if (approvers.some((name) => GROUP.test(name))) {
    const all = new Intl.ListFormat("en-GB").format(approvers.map((name) => name.replace(GROUP, "the members of ")));
    return `${needed === 1 ? "One" : needed} of ${all} must approve.`;
  }
  const names = (/** @type {Intl.ListFormatType} */ type) => new Intl.ListFormat("en-GB", { type }).format(approvers);
  if (needed === approvers.length) return `${names("conjunction")} must approve.`;
  return needed === 1 ? `${names("disjunction")} must approve.` : `${needed} of ${names("conjunction")} must approve.`;
}

/**
 * The forge's word and number sign, found from the address of a merge request.
 * @param {MergeRequest | null} mergeRequest
 * @returns {{noun: string, title: string, sign: string}}
 */
export function forgeWords(mergeRequest) {
  const isPull = /\/pulls?\/\d+$/.test(mergeRequest?.url ?? "");
  return isPull ? { noun: "pull request", title: "Pull request", sign: "#" } : { noun: "merge request", title: "Merge request", sign: "!" };
}

/**
 * The merge request of a batch as a link.
 * @param {MergeRequest | null} mergeRequest
 * @returns {Node | null}
 */
export function mergeRequestLink(mergeRequest) {
  const { noun, sign } = forgeWords(mergeRequest);
  return mergeRequest && element("span", { class: "unbroken" }, outside(mergeRequest.url, `${noun} ${sign}${mergeRequest.iid}`));
}
