// The caller's own requests: proposals and admitted requests in one list.

import { nextPage } from "muster/address.js";
import { read } from "muster/api.js";
import { ago, link, row, rows, screenOf } from "muster/elements.js";
import { askButton } from "muster/offers.js";
import { atOneTime } from "muster/one_time.js";
import { askedTerms, quoted } from "muster/proposals.js";
import { reasonOf } from "muster/reasons.js";
import { requestState } from "muster/requests.js";
import { ownTitle, withdrawProposal, withdrawRequest } from "muster/withdraw.js";
import { approversInWords, label, mergeRequestLink, PROPOSAL_STATES } from "muster/words.js";

/** @import { Proposal, Request } from "muster/answers.js" */

/** @param {Proposal} proposal */
export function proposalRow(proposal) {
  const denial = proposal.decisions.find((one) => one.verdict === "deny");
  return row(link(`#/proposals/${proposal.proposal_id}`, ownTitle(proposal)), [
    askedTerms(proposal), ago(proposal.created_at), proposal.status === "OPEN" && approversInWords(proposal.needed, proposal.approvers),
    denial && [`denied by ${denial.person}`, denial.comment && ": ", denial.comment && quoted(denial.comment)],
    proposal.status === "REFUSED" && reasonOf(proposal),
  ], label(PROPOSAL_STATES, proposal.status), withdrawProposal(proposal));
}

/** @param {Request} request */
export function ownRequestRow(request) {
  const approvers = request.approvers?.join(", ");
  return row(link(`#/request/${request.operation_id}`, ownTitle(request)), [
    ago(request.created_at), (request.requester ?? request.requested_by) === "muster:expiry" && "its time was over",
    approvers && `approved by ${approvers}`, mergeRequestLink(request.merge_request), request.status !== "MERGED" && reasonOf(request),
  ], requestState(request), withdrawRequest(request));
}

/** @param {Request | Proposal} one @returns {one is Proposal} */
export function isProposal(one) {
  return "decisions" in one;
}

/**
 * One page of both lists, newest first, but open proposals before all others. An approved proposal is shown as its request.
 * @param {number} limit
 * @param {URLSearchParams} query has one cursor for each list
 */
async function ownRequests(limit, query) {
  const page = { adopted: "false", limit: String(limit), cursor: query.get("request") };
  const readOpen = async () =>
    (query.size === 0 ? (await read("proposals", { view: "mine", status: "OPEN", limit: "100" })).proposals : []);
  const [open, [asked, admitted]] = await atOneTime(readOpen, (proposals) => proposals, () => Promise.all([
    read("proposals", { view: "mine", limit: String(limit), cursor: query.get("proposal") }),
    read("requests", { ...page, view: "mine" }),
  ]));
  const all = [...asked.proposals, ...admitted.requests].sort((one, other) => other.created_at.localeCompare(one.created_at));
  const shown = all.slice(0, limit);
  const others = shown.filter((one) => one.status !== "APPROVED" && one.status !== "OPEN");
  const entries = [...open, ...others].map((one) => (isProposal(one) ? proposalRow(one) : ownRequestRow(one)));
  const cursors = {
    proposal: shown.filter(isProposal).at(-1)?.proposal_id ?? query.get("proposal"),
    request: shown.filter((one) => !isProposal(one)).at(-1)?.operation_id ?? query.get("request"),
  };
  const hasMore = Boolean(all.length > limit || asked.next_cursor || admitted.next_cursor);
  const none = query.size > 0
    ? "There are no older requests."
    : ["You have no requests yet. ", link("#/ask", "See what you may ask for"), "."];
  return { list: rows(entries, none), older: hasMore && cursors };
}

/** @param {URLSearchParams} query */
export async function myRequestsView(query) {
  const { list, older } = await ownRequests(50, query);
  return screenOf("My requests", askButton(), list, nextPage("Older requests", older));
}
