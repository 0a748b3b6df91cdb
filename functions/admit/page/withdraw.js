// Withdrawing a request or a proposal.

import { call } from "muster/api.js";
import { element } from "muster/elements.js";
import { button, confirmThen } from "muster/forms.js";
import { isMe } from "muster/header.js";
import { titleOf } from "muster/titles.js";

/** @import { Proposal, Request } from "muster/answers.js" */
/** @import { Intent } from "muster/titles.js" */

/** @param {Intent} one a request or a proposal */
export function ownTitle(one) {
  return titleOf(one, isMe(one.subject_id));
}

/**
 * @param {Intent} one a request or a proposal
 * @param {string} path its path in the API
 * @param {string} effect
 */
function withdrawButton(one, path, effect) {
  const parts = () => [element("p", {}, element("strong", {}, ownTitle(one))), element("p", {}, effect)];
  return button("Withdraw…", { "aria-label": `Withdraw: ${ownTitle(one)}` }, () =>
    confirmThen("Withdraw this request?", parts(), "Withdraw", async () => {
      /** @type {Request | Proposal} */
      const answer = await (await call(path, { method: "DELETE" })).json();
      const result = answer.status === "WITHDRAWN" ? "The request is withdrawn." : "Muster has noted that you withdraw the request.";
      return "ends_hold" in answer ? `${result} Its hold ends, so jobs can change its keys again.` : result;
    }));
}

/** @param {Request} request @returns {HTMLElement | null} nothing if the caller cannot withdraw it */
export function withdrawRequest(request) {
  if (!request.may_withdraw || request.withdraw_requested) return null;
  const effect = request.status === "IN_BATCH"
    ? "The request is already in a batch. If the batch merges, Muster undoes a grant, but no other request."
    : `Muster will not make this change.${request.keeps_hold ? " Its hold ends, so jobs can change its keys again." : ""}`;
  return withdrawButton(request, `requests/${request.operation_id}`, effect);
}

/** @param {Proposal} proposal */
export function withdrawProposal(proposal) {
  const effect = "The approvers can no longer decide on it. You can ask again.";
  return proposal.may_withdraw && withdrawButton(proposal, `proposals/${proposal.proposal_id}`, effect);
}
