// Withdrawing a request or a proposal.

import { call, read } from "muster/api.js";
import { valueList } from "muster/changes.js";
import { element, link } from "muster/elements.js";
import { button, confirmThen, watchUser } from "muster/forms.js";
import { isMe } from "muster/header.js";
import { showProblem, succeeded, underway } from "muster/notices.js";
import { titleOf } from "muster/titles.js";

/** @import { Proposal, ReplacedChange, Request } from "muster/answers.js" */
/** @import { Part } from "muster/elements.js" */
/** @import { Intent } from "muster/titles.js" */

const HOLD_ENDS = " Its hold ends, so jobs can change its keys again.";

/** @param {Intent} one a request or a proposal */
export function ownTitle(one) {
  return titleOf(one, isMe(one.subject_id));
}

/** @param {Request | Proposal} answer to the withdrawal @param {string} name */
function outcomeOf(answer, name) {
  if ("decisions" in answer) return succeeded("The request is withdrawn.");
  if (answer.status === "CLOSED") return succeeded("Muster does not send this value again.");

  const hold = answer.ends_hold ? HOLD_ENDS : "";
  const older = answer.brings_back ? " The older request that it had replaced goes back into the queue." : "";
  if (answer.status === "WITHDRAWN") return succeeded(`The request is withdrawn.${hold}${older}`);
  const sent = { name, operation_id: answer.operation_id, isWithdrawal: true };
  return underway(`Muster has noted that you withdraw the request.${hold}${older}`, [sent]);
}

/**
 * @param {Intent} one a request or a proposal
 * @param {string} path its path in the API
 * @param {() => Promise<Part[]>} effects
 */
function withdrawButton(one, path, effects) {
  const title = ownTitle(one);
  return button("Withdraw…", { "aria-label": `Withdraw: ${title}` }, async () => {
    const isLate = watchUser();
    const parts = await effects().catch((error) => showProblem(error));
    if (!parts || isLate()) return;
    confirmThen("Withdraw this request?", [element("p", {}, element("strong", {}, title)), ...parts], "Withdraw",
      async () => outcomeOf(await (await call(path, { method: "DELETE" })).json(), title));
  });
}

/** @param {ReplacedChange} older */
function sentAgain({ operation_id, values }) {
  return element("div", { class: "notice fields" },
    element("p", {}, "It has replaced ", link(`#/request/${operation_id}`, "an older request"), ". Muster then merges that one instead",
      values.length > 0 ? ":" : "."),
    values.length > 0 && valueList(values), element("p", {}, "To merge neither, withdraw the older request first."));
}

/** As the request is now. @param {string} id */
async function effectsOf(id) {
  const { status, ends_hold, brings_back = [] } = await read(`requests/${id}`, { view: "withdrawal" });
  const effect = status === "IN_BATCH"
    ? "The request is already in a batch. If the batch merges, Muster undoes a grant, but no other request."
    : "Muster will not make this change.";
  return [element("p", {}, effect, ends_hold && HOLD_ENDS), ...brings_back.map(sentAgain)];
}

/** @param {Request} request @returns {HTMLElement | null} nothing if the caller cannot withdraw it */
export function withdrawRequest(request) {
  if (!request.may_withdraw || request.withdraw_requested) return null;
  return withdrawButton(request, `requests/${request.operation_id}`, () => effectsOf(request.operation_id));
}

/** @param {Proposal} proposal */
export function withdrawProposal(proposal) {
  const effects = async () => [element("p", {}, "The approvers can no longer decide on it. You can ask again.")];
  return proposal.may_withdraw && withdrawButton(proposal, `proposals/${proposal.proposal_id}`, effects);
}
