// Promotions that were sent: one row in the inbox, and one decision for all services.

import { go } from "muster/address.js";
import { post, read } from "muster/api.js";
import { arrow, changeList, valueList } from "muster/changes.js";
import { ago, element, factList, link, linked, panel, row, rows, screenOf } from "muster/elements.js";
import { commentInput, confirmThen, decidingForm, field } from "muster/forms.js";
import { failed, succeeded } from "muster/notices.js";
import { inboxRow, quoted } from "muster/proposals.js";
import { approversInWords, counted, label, PROPOSAL_STATES, REQUEST_STATES, sentence } from "muster/words.js";

/** @import { Promotion, Proposal, ServiceOfPromotion } from "muster/answers.js" */

/** @param {{from: string, to: string}} promotion */
function titleOf({ from, to }) {
  return `Promotion from ${from} to ${to}`;
}

/** @param {NonNullable<Proposal["promotion"]>} promotion @param {Proposal[]} proposals its open ones */
function promotionRow(promotion, proposals) {
  const address = `#/promotions/${promotion.id}`;
  const title = titleOf(promotion);
  const [first] = proposals;
  const services = proposals.map(({ promotion: part, values = [] }) =>
    element("span", {}, part?.service, values.filter((value) => value.old !== value.new).flatMap((value) => [" ", arrow(value)])));
  return row(link(address, title), [...services, ["asked ", ago(first.created_at)], first.reason && quoted(first.reason)],
    proposals.some((one) => one.may_decide) && link(address, "Decide", { class: "button", "aria-label": `Decide: ${title}` }));
}

/** The proposals of one promotion share a row. @param {Proposal[]} proposals open ones, the newest first */
export function inboxRows(proposals) {
  return proposals.flatMap((proposal) => {
    const { promotion } = proposal;
    const together = proposals.filter((one) => promotion && one.promotion?.id === promotion.id);
    if (!promotion || together.length === 1) return [inboxRow(proposal)];
    return together[0] === proposal ? [promotionRow(promotion, together.reverse())] : [];
  });
}

/** @param {ServiceOfPromotion} one */
function serviceRow({ service, status, why, operation_id, proposal_id, values, changes, approvals, approved_by }) {
  const isRequest = status in REQUEST_STATES && operation_id;
  const address = isRequest ? `#/request/${operation_id}` : `#/proposals/${proposal_id}`;
  const waits = approvals
    && [approversInWords(approvals.needed, approvals.approvers), approvals.given > 0 && ` It has ${approvals.given}.`];
  return element("li", { "aria-label": service },
    element("div", {}, element("strong", {}, link(address, service)), valueList(values), changeList(changes),
      element("div", { class: "quiet" }, waits, approved_by && `Approved by ${approved_by.join(", ")}. `, why && sentence(why))),
    element("div", { class: "buttons" }, label(isRequest ? REQUEST_STATES : PROPOSAL_STATES, status)));
}

/** The decision names the hash of the services that this view shows. @param {Promotion} promotion */
function decisionForm({ promotion_id, hash, services }) {
  const own = services.filter((one) => one.may_decide);
  const count = counted(own.length, "service");
  const comment = commentInput("comment");
  const covered = element("p", {}, `Your decision counts for ${own.map((one) => one.service).join(", ")}.`);
  const buttons = [
    element("button", { class: "primary", value: "approve" }, `Approve ${count}`),
    element("button", { class: "danger", value: "deny" }, "Deny"),
  ];

  return decidingForm([covered, field("Comment", comment, "(optional; the requester sees it)")], buttons, async (verdict) => {
    const decide = async () => {
      /** @param {string | null} named @returns {Promise<Promotion>} */
      const send = (named) => post(`promotions/${promotion_id}/decisions`, { verdict, hash: named, comment: comment.value.trim() });
      const shown = new Set(own.map((one) => one.proposal_id));
      let after = await send(hash);
      while (after.is_partly_decided) after = await send(after.hash);
      const decided = after.services.filter((one) => shown.has(one.proposal_id));
      const left = decided.filter((one) => one.may_decide || one.status === "REFUSED");
      if (left.length > 0) return failed(`Your decision does not count for ${left.map((one) => one.service).join(", ")}.`);
      return succeeded(`Muster has recorded your ${verdict === "approve" ? "approval" : "denial"} of ${count}.`);
    };
    if (verdict === "approve" || comment.value.trim()) return go(location.hash, await decide());
    const effect = element("p", {}, `A denial ends the promotion of ${count}. The requester does not learn why.`);
    confirmThen("Deny without a comment?", [effect], "Deny", decide);
  });
}

/** @param {string} id */
export async function promotionView(id) {
  /** @type {Promotion} */
  const promotion = await read(`promotions/${encodeURIComponent(id)}`);
  const reasons = [...new Set(promotion.services.flatMap((one) => one.reason ?? []))];
  const about = element("div", { class: "card fields" },
    factList([
      ["Reason", linked(reasons.join("; ")) ?? "none given"], ["Requested by", promotion.requester], ["Asked", ago(promotion.created_at)],
    ]),
    promotion.hash && decisionForm(promotion));
  return screenOf(titleOf(promotion), null, element("div", { class: "columns uneven" },
    panel("Services", null, rows(promotion.services.map(serviceRow))), panel(promotion.hash ? "Decision" : "Request", null, about)));
}
