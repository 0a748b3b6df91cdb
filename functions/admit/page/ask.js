// Asking for access: the choice of a target, and its form beside what its rules allow.

import { read, readSeldom } from "muster/api.js";
import { AskForm } from "muster/ask_form.js";
import { element, empty, link, panel, row, rows, screenOf } from "muster/elements.js";
import { me } from "muster/header.js";
import { askAddress, findOffers, mayAsk, nameSearch, rulesOf } from "muster/offers.js";
import { approvalInWords, hasRolePattern, namedRoles, rolesInWords } from "muster/rules.js";
import { repositoryOf } from "muster/titles.js";
import { period } from "muster/words.js";

/** @import { Offer, Rule } from "muster/answers.js" */

/** @param {Rule[]} usual the rules that are not for an emergency @returns {string} */
function needOfApproval(usual) {
  if (usual.length === 0) return "only in an emergency";
  if (usual.every((rule) => rule.approvals > 0)) return "needs approval";
  if (usual.some((rule) => rule.approvals > 0)) return "may need approval";
  return "no approval";
}

/** @param {Offer} offer */
function offerRow(offer) {
  const usual = rulesOf(offer).filter((rule) => !rule.break_glass);
  const rules = usual.length > 0 ? usual : rulesOf(offer);
  const roles = new Set(rules.flatMap((rule) => rolesInWords(rule).split(", ")));
  return row(link(askAddress(offer.target_key), offer.target_key), [repositoryOf(offer), [...roles].join(", "), needOfApproval(usual)]);
}

/** @param {URLSearchParams} query */
export async function offersView(query) {
  const { offers, named, more } = await findOffers(query, mayAsk);
  const none = query.get("search")
    ? "You may ask for no known target with this text in its name."
    : "There is no known target that you may ask for. Search for a name, or ask an operator.";
  return screenOf("Ask for access", null, nameSearch("#/ask", "Target", query), rows(offers.map(offerRow), none), more,
    named && mayAsk(named)
      && element("p", {}, link(askAddress(named.target_key), `Ask for a new target with the exact name ${named.target_key}`)));
}

/** @param {string} target */
export async function askView(target) {
  const [{ offers: [offer] }, own] = await Promise.all([
    read("offers", { target }), me.person ? read("accesses", { subject: me.person, target }) : null,
  ]);
  const title = `Ask for ${offer?.target_key ?? target}`;
  if (!offer || !mayAsk(offer)) {
    const others = link("#/ask", "Show the targets that you may ask for");
    const why = offer?.is_owner && !offer.is_closed
      ? "You are an approver of this target, and cannot approve your own request. No rule with enough other approvers allows you to ask. "
      : "No rule allows you to ask for this target, or it is closed, or no file has it. ";
    return screenOf(title, null, empty(why, others));
  }
  const visible = hasRolePattern(offer) ? (await readSeldom("accesses", { target, limit: "100" })).accesses : [];
  const inUse = visible.map((access) => access.attributes?.role).filter((role) => typeof role === "string");
  const roles = (/** @type {Rule} */ rule) => (offer.roles && namedRoles(rule, offer.roles).join(", ")) || rolesInWords(rule);
  const allowed = rulesOf(offer).map((rule) =>
    row(roles(rule), [rule.longest_s ? `up to ${period(rule.longest_s)}` : "for any time", approvalInWords(rule, "")]));
  const { form, present } = new AskForm(offer, own?.accesses[0], inUse);
  return screenOf(title, null, element("div", { class: "columns uneven" },
    panel("Your request", null, element("div", { class: "card" }, form)),
    element("div", {}, present, panel("What you may ask for", null, rows(allowed)))));
}
