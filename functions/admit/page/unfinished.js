// What the caller has asked for, and Git does not have: it is still on its way, or it was denied.

import { read } from "muster/api.js";
import { link, panel, rows } from "muster/elements.js";
import { isProposal, ownRequestRow, proposalRow } from "muster/my_requests.js";

/** @import { Proposal, Request } from "muster/answers.js" */

/** Nobody can close a denied or rejected request, so it is shown for this time, or until the caller asks again. */
const ENDED_FOR_MS = 7 * 86_400_000;
const SHOWN_MAX = 10;

/** @param {Request | Proposal} one @param {(Request | Proposal)[]} all */
function isUnfinished(one, all) {
  if (["OPEN", "WAITING", "IN_BATCH", "FAILED"].includes(one.status)) return true;
  if (!["DENIED", "REFUSED", "EXPIRED", "REJECTED"].includes(one.status)) return false;

  const end = isProposal(one) ? one.ended_at : one.settled_at;
  const isAskedAgain = all.some((other) =>
    other.subject_id === one.subject_id && other.target_key === one.target_key && other.created_at > one.created_at);
  return !isAskedAgain && Date.now() - Date.parse(end ?? one.created_at) < ENDED_FOR_MS;
}

/** The caller's newest proposals and requests, the newest first. */
export async function readOwn() {
  // In this order, a proposal that is approved in between has its request.
  const { proposals } = await read("proposals", { view: "mine" });
  const { requests } = await read("requests", { view: "mine", adopted: "false", limit: "100" });
  return [...proposals, ...requests].sort((one, other) => other.created_at.localeCompare(one.created_at));
}

/** @param {(Request | Proposal)[]} all @param {(one: Request | Proposal) => boolean} isWanted */
function unfinishedPanel(all, isWanted) {
  const shown = all.filter((one) => isWanted(one) && isUnfinished(one, all)).slice(0, SHOWN_MAX);
  return shown.length > 0 && panel("Requested, and not in Git", link("#/requests", "All my requests"),
    rows(shown.map((one) => (isProposal(one) ? proposalRow(one) : ownRequestRow(one)))));
}

/** @param {(Request | Proposal)[]} own */
export function unfinishedAccesses(own) {
  return unfinishedPanel(own, (one) => one.action !== "change");
}

/** Those that have needed a decision, and have got it or ended without one. @param {(Request | Proposal)[]} own */
export function unfinishedAfterDecision(own) {
  return unfinishedPanel(own, (one) => (isProposal(one) ? one.status !== "OPEN" : Boolean(one.proposal_id)));
}
