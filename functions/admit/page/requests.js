// Requests and batches, each with its own page.

import { afterwardsInWords } from "muster/accesses.js";
import { read } from "muster/api.js";
import { applyInWords } from "muster/apply.js";
import { arrow, changeList, code, valueList } from "muster/changes.js";
import { ago, between, duration, element, factList, link, linked, outside, panel, row, rows, screenOf, table,
  time } from "muster/elements.js";
import { atOneTime } from "muster/one_time.js";
import { quoted } from "muster/proposals.js";
import { nextStep, reasonOf, waitingNotice } from "muster/reasons.js";
import { releaseHoldButton, undoButton } from "muster/rollback.js";
import { personLink, repositoryOf, requestLink, targetLink, titleOf } from "muster/titles.js";
import { historyAddress } from "muster/values.js";
import { withdrawRequest } from "muster/withdraw.js";
import { ACCESS_NOW, attributesInWords, BATCH_STATES, breakGlass, capitalized, counted, forgeWords, label, mergeRequestLink, OUTCOMES,
  REQUEST_STATES } from "muster/words.js";

/** @import { Batch, Member, Request } from "muster/answers.js" */
/** @import { Part } from "muster/elements.js" */

/** The server lists this many values of a change. */
const VALUES_MAX = 20;

/** @param {Batch[]} batches */
export function batchTable(batches) {
  const lines = batches.map((batch) => [
    element("a", { href: `#/batch/${batch.batch_id}` }, `Batch ${batch.batch_id}`), label(BATCH_STATES, batch.status), batch.member_count,
    time(batch.created_at), duration(between(batch.created_at, batch.settled_at)), mergeRequestLink(batch.merge_request), reasonOf(batch),
  ]);
  return table(["Batch", "State", "Requests", "Started", "Took", "Link", "Reason"], lines, "Batches");
}

/** @param {Request} request */
function successorLink(request) {
  return request.superseded_by && element("a", { href: `#/request/${request.superseded_by}` }, "a newer request");
}

/** @param {Request} request */
export function requestState(request) {
  const state = label(REQUEST_STATES, request.superseded_by ? "superseded" : request.status);
  return request.break_glass ? element("span", {}, state, " ", breakGlass()) : state;
}

/** A request in a list of the requests of several persons. @param {Request} request */
export function requestRow(request) {
  const requester = request.requester ?? request.requested_by;
  return row(requestLink(request), [
    ago(request.created_at), requester === "muster:expiry" ? "its time was over" : `by ${requester}`,
    mergeRequestLink(request.merge_request) ?? successorLink(request), request.reason && quoted(request.reason),
    request.status !== "MERGED" && !request.superseded_by && reasonOf(request),
  ], requestState(request));
}

/** @param {Member} member */
function memberRow(member) {
  const outcome = member.outcome ? label(OUTCOMES, member.outcome) : label(REQUEST_STATES, member.status);
  const present = REQUEST_STATES[member.status]?.[0] ?? member.status;
  const details = [present !== outcome.textContent && `now ${present}`, member.has_own_evidence && linked(member.evidence)];
  return row(requestLink(member), details, outcome);
}

/** @typedef {[at: string | null | undefined | false, text: Part | Part[], colour: string, more?: Part | Part[]]} Moment */

/** @param {Moment[]} moments those without a time are left out */
export function timeline(moments) {
  const known = moments.filter(([at]) => at);
  return element("ol", { class: "timeline" }, known.map(([at, text, colour, more]) =>
    element("li", { class: colour }, element("span", {}, text), time(String(at), "medium"),
      more && element("div", { class: "quiet" }, more))));
}

/** @param {string} id */
export async function batchView(id) {
  // The server reads the members after the batch.
  const [batch] = await atOneTime(() => read(`batches/${encodeURIComponent(id)}`), (one) => [one], async () => null);
  const [text, colour] = BATCH_STATES[batch.status] ?? [batch.status, "none"];
  const trigger = batch.trigger.replaceAll("_", " ");
  const isActive = !batch.settled_at;
  const facts = factList([
    ["Repository", repositoryOf(batch)], ["Partition", link(`#/partition/${batch.partition}`, batch.partition)],
    [forgeWords(batch.merge_request).title, mergeRequestLink(batch.merge_request)],
    ["Started by", batch.requested_by === batch.trigger ? trigger : `${batch.requested_by}, ${trigger}`],
    ["Branch", element("code", {}, batch.branch)],
  ]);
  const moments = timeline([
    [batch.created_at, `Started with ${counted(batch.member_count, "request")}`, "run"],
    [isActive && batch.progress_at, `Now ${batch.step_in_words}`, colour],
    [batch.settled_at, capitalized(text), colour],
    [batch.late_merged_at, "Merged after it had failed", "good"],
  ]);
  const reason = reasonOf(batch);
  return screenOf([`Batch ${batch.batch_id} `, label(BATCH_STATES, batch.status)], null,
    reason && element("p", { class: `notice ${colour}` }, reason), factsAndMoments(facts, moments),
    panel("Requests", null, rows(batch.members.map(memberRow), "None of its requests is yours.")));
}

/**
 * @param {HTMLElement} facts
 * @param {HTMLElement} moments
 */
function factsAndMoments(facts, moments) {
  const card = (/** @type {HTMLElement} */ content) => element("div", { class: "card" }, content);
  return element("div", { class: "columns uneven" }, panel("Details", null, card(facts)), panel("What happened", null, card(moments)));
}

/** @param {Request} request @returns {[string, Part | Part[]][]} */
function valueFacts({ values = [], changes, status, target_key }) {
  if (values.length === 0) return [["Changes", changes && (changeList(changes) ?? "Muster no longer keeps them.")]];
  const isListed = values.length < VALUES_MAX && values.every((value) => value.new !== null);
  if (values.length > 1) return [["Values", valueList(values)], ["Changes", isListed ? null : changeList(changes ?? [])]];
  const [value] = values;
  const inherited = value.old_inherited ?? value.new_inherited;
  return [
    ["File", status === "MERGED" ? link(historyAddress({ ...value, target_key }), value.path) : value.path],
    ["Key", value.key && code(value.key)], ["Value", arrow(value)], ["Inherited from", inherited?.path],
    ["Old value merged", !value.old_inherited && value.old_since && ago(value.old_since)],
  ];
}

/** @param {Request} request @returns {[string, Part | Part[]][]} */
function askedFacts(request) {
  if (request.action === "change") return valueFacts(request);
  return [
    ["Person", personLink(request.subject_id)], ["Target", targetLink(request.target_key)],
    ["Role", attributesInWords(request.attributes)], ["Ends", time(request.expires_at)],
    ["Then", request.afterwards && afterwardsInWords(request.afterwards)],
    ["Access now", request.binding && (ACCESS_NOW[request.binding.status] ?? request.binding.status)],
    ["Changes", !request.has_only_entries && changeList(request.changes ?? [])],
  ];
}

/**
 * The cause of a failure with the errors of its job, and the next step.
 * @param {Request} request
 * @param {string} colour
 */
function outcomeNotice(request, colour) {
  const { failed_job: job } = request;
  // The message repeats the errors of the job.
  const reason = job?.lines.length ? ["The job ", outside(job.url, job.name), " failed:"] : reasonOf(request);
  const next = nextStep(request);
  if (!reason && !next) return null;
  return element("div", { class: `notice fields ${colour}` }, reason && element("p", {}, reason),
    job && (changeList(job.lines) ?? element("p", {}, "Failed job: ", outside(job.url, job.name))), next && element("p", {}, next));
}

/** @param {string} id */
export async function requestView(id) {
  const [request, { batch, holds }] = await atOneTime(() => read(`requests/${encodeURIComponent(id)}`), (one) => [one], async (one) => ({
    batch: one.batch_id ? await read(`batches/${one.batch_id}`) : null,
    holds: one.action === "change" ? (await read("holds")).holds : [],
  }));
  const [text, colour] = REQUEST_STATES[request.superseded_by ? "superseded" : request.status] ?? [request.status, "none"];
  const applied = request.apply && applyInWords(request.apply);
  const approvers = request.approvers?.join(", ");
  const hold = holds.find((one) => one.operation_id === request.operation_id);
  const facts = factList([
    ...askedFacts(request), ["Hold", hold && "in force: it stops other changes of these keys"],
    ["Kept a later value", changeList(request.skipped ?? [])], ["Sequence", request.sequence], ["Superseded by", successorLink(request)],
    ["Requested by", request.requester ?? request.requested_by], ["Reason", linked(request.reason)],
    ["Rule", request.rule && `${request.rule}${request.break_glass ? ", as an emergency without approval" : ""}`],
    ["Approved by", request.proposal_id ? link(`#/proposals/${request.proposal_id}`, approvers ?? "") : approvers],
    ["Reference", linked(request.approval_ref)], ["Partition", link(`#/partition/${request.partition}`, request.partition)],
    [forgeWords(request.merge_request).title, mergeRequestLink(request.merge_request)],
    ["Merge commit", request.status === "MERGED" && batch?.merge_sha && element("code", {}, batch.merge_sha)],
    ["Id", element("code", {}, request.operation_id)],
  ]);
  const moments = timeline([
    [request.created_at, "Requested", "run"],
    [batch?.created_at, ["Taken into ", link(`#/batch/${request.batch_id}`, `batch ${request.batch_id}`)], "run"],
    [request.status === "IN_BATCH" && batch?.progress_at, `Now ${batch?.step_in_words ?? "it has ended"}`, "run"],
    [request.withdraw_requested_at, "The requester asked to withdraw it", "wait"],
    [request.status === "FAILED" && !request.settled_at && batch?.settled_at, "Failed", colour],
    [request.settled_at, capitalized(text), colour],
    [request.apply?.status !== "PENDING" && request.apply?.since, capitalized(applied?.text ?? ""), applied?.colour ?? "none"],
  ]);
  const title = [`${titleOf(request)} `, requestState(request), applied && " ", applied?.label];
  return screenOf(title, [hold && releaseHoldButton(hold, holds), await undoButton(request, Boolean(hold)), withdrawRequest(request)],
    applied && element("p", { class: `notice ${applied.colour}` }, applied.sentence),
    request.waits && waitingNotice(request.waits), outcomeNotice(request, colour), factsAndMoments(facts, moments));
}
