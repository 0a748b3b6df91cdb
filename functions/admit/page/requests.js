// Requests and batches, each with its own page.

import { nextPage } from "muster/address.js";
import { read } from "muster/api.js";
import { between, duration, element, empty, factList, link, linked, outside, screenOf, table, time } from "muster/elements.js";
import { field, searchForm, textInput } from "muster/forms.js";
import { withdrawRequest } from "muster/withdraw.js";
import { attributesInWords, BATCH_STATES, breakGlass, counted, forgeWords, label, mergeRequestLink, OUTCOMES, reasonOf, REQUEST_STATES,
  sentence, stepInWords } from "muster/words.js";

/** @import { Batch, Member, Request } from "muster/answers.js" */
/** @import { Part } from "muster/elements.js" */

/** Parts of the advice of the API that mean nothing on a page. */
const API_WORDS = / in message| with DELETE| with a new Idempotency-Key/g;

/** @param {Batch[]} batches */
export function batchTable(batches) {
  if (batches.length === 0) return element("p", {}, "There are no batches yet.");
  const rows = batches.map((batch) => [
    element("a", { href: `#/batch/${batch.batch_id}` }, batch.batch_id), label(BATCH_STATES, batch.status), batch.member_count,
    time(batch.created_at), duration(between(batch.created_at, batch.settled_at)), mergeRequestLink(batch.merge_request), reasonOf(batch),
  ]);
  return table(["Batch", "State", "Requests", "Claimed", "Took", "Link", "Reason"], rows, "Batches");
}

/** A change without a target has the target `default`, which says nothing. @param {Request | Member} one */
function titleOf({ action, subject_id, target_key }) {
  return action === "change" && target_key === "default" ? `change ${subject_id}` : `${action} ${subject_id} on ${target_key}`;
}

/** @param {Request | Member} one */
export function change(one) {
  return element("a", { href: `#/request/${one.operation_id}` }, titleOf(one));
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

/** @typedef {[at: string | null | undefined | false, text: string, colour: string, more?: Part | Part[]]} Moment */

/** @param {Moment[]} moments those without a time are left out */
export function timeline(moments) {
  const known = moments.filter(([at]) => at);
  return element("ol", { class: "timeline" }, known.map(([at, text, colour, more]) =>
    element("li", { class: colour }, element("span", {}, text), time(String(at), "medium"),
      more && element("div", { class: "quiet" }, more))));
}

/** @param {string} id */
export async function batchView(id) {
  const batch = await read(`batches/${encodeURIComponent(id)}`);
  const [text, colour] = BATCH_STATES[batch.status] ?? [batch.status, "none"];
  const trigger = batch.trigger.replaceAll("_", " ");
  const isActive = !batch.settled_at;
  const rows = batch.members.map((member) => [
    change(member), member.outcome ? label(OUTCOMES, member.outcome) : "in progress", label(REQUEST_STATES, member.status),
    linked(member.evidence),
  ]);
  return element("section", {}, element("h1", {}, `Batch ${batch.batch_id} `, label(BATCH_STATES, batch.status)),
    element("div", { class: "card" }, factList([
      ["Partition", element("a", { href: `#/partition/${batch.partition}` }, batch.partition)],
      [forgeWords(batch.merge_request).title, mergeRequestLink(batch.merge_request)],
      ["Requests", batch.member_count],
      ["Started by", batch.requested_by === batch.trigger ? trigger : `${batch.requested_by}, ${trigger}`],
      ["Branch", batch.branch], ["Reason", reasonOf(batch)],
    ])),
    element("h2", {}, "What happened"),
    timeline([
      [batch.created_at, `Claimed ${counted(batch.member_count, "request")}`, "run"],
      [isActive && batch.progress_at, `Now ${stepInWords(batch.step, batch.merge_request)}`, colour],
      [batch.settled_at, `Ended: ${text}`, colour, batch.explanation && sentence(batch.explanation)],
      [batch.late_merged_at, "Merged after it had failed", "good"],
    ]),
    element("h2", {}, "Requests"),
    rows.length > 0
      ? table(["Change", "In this batch", "Now", "Evidence"], rows, "Requests of the batch")
      : element("p", {}, "None of its requests is yours."));
}

/** @param {string[]} changes @returns {HTMLElement | null} */
export function changeList(changes) {
  return changes.length > 0 ? element("ul", { class: "changes" }, changes.map((line) => element("li", {}, line))) : null;
}

/** @param {string} id */
export async function requestView(id) {
  const request = await read(`requests/${encodeURIComponent(id)}`);
  const batch = request.batch_id ? await read(`batches/${request.batch_id}`) : null;
  const [text, colour] = REQUEST_STATES[request.status] ?? [request.status, "none"];
  const reason = reasonOf(request);
  const { waits } = request;
  const approvers = request.approvers?.join(", ");
  return screenOf([`${titleOf(request)} `, requestState(request)], withdrawRequest(request),
    reason && element("p", { class: "notice" }, reason),
    request.failed_job && element("div", { class: "card fields" },
      element("p", {}, "Failed job: ", outside(request.failed_job.url, request.failed_job.name)), changeList(request.failed_job.lines)),
    request.next && element("p", {}, `What you can do: ${request.next.replace(API_WORDS, "")}.`),
    element("div", { class: "card" }, factList([
      ["Role", attributesInWords(request.attributes)], ["Ends", time(request.expires_at)], ["Changes", changeList(request.changes ?? [])],
      ["Requested by", request.requester ?? request.requested_by], ["Reason", linked(request.reason)],
      ["Rule", request.rule && `${request.rule}${request.break_glass ? ", as an emergency without approval" : ""}`],
      ["Approved by", request.proposal_id ? link(`#/proposals/${request.proposal_id}`, approvers ?? "") : approvers],
      ["Approval reference", linked(request.approval_ref)], ["Partition", link(`#/partition/${request.partition}`, request.partition)],
      [forgeWords(request.merge_request).title, mergeRequestLink(request.merge_request)],
      ["Access now", request.binding?.status.toLowerCase()],
      ["Kept a later value", changeList(request.skipped ?? [])], ["Sequence", request.sequence], ["Superseded by", successorLink(request)],
      ["Merge commit", request.status === "MERGED" && batch?.merge_sha], ["Id", request.operation_id],
    ])),
    element("h2", {}, "What happened"),
    timeline([
      [request.created_at, "Requested", "run"],
      [batch?.created_at, `Claimed by batch ${request.batch_id}`, "run", link(`#/batch/${request.batch_id}`, "Show the batch")],
      [request.status === "IN_BATCH" && batch?.progress_at, `Now ${stepInWords(batch?.step ?? "", request.merge_request)}`, "run"],
      [request.withdraw_requested_at, "The requester asked to withdraw it", "wait"],
      [request.status === "FAILED" && !request.settled_at && batch?.settled_at, "Failed", colour],
      [request.settled_at, `Ended: ${text}`, colour],
    ]),
    waits && element("p", {}, `It waits: ${waits.reason}${waits.about_s === null ? "" : `, about ${duration(waits.about_s)}`}.`));
}

/** @param {URLSearchParams} query */
export async function findView(query) {
  const filter = Object.fromEntries(["subject", "target", "status", "break_glass", "cursor"].map((name) => [name, query.get(name)]));
  const { requests, next_cursor } = await read("requests", filter);
  const rows = requests.map((one) => [
    change(one), requestState(one), time(one.created_at), duration(between(one.created_at, one.settled_at)),
    mergeRequestLink(one.merge_request) ?? successorLink(one), reasonOf(one),
  ]);
  const state = filter.status && (REQUEST_STATES[filter.status]?.[0] ?? filter.status);
  const told = [filter.subject && `person ${filter.subject}`, filter.target && `target ${filter.target}`, state,
    filter.break_glass && "break-glass"].filter(Boolean);
  const form = searchForm("#/find", "Find requests", field("Person", textInput("subject", query.get("subject"))),
    field("Target", textInput("target", query.get("target"))));
  return screenOf(`Requests${told.length > 0 ? `: ${told.join(", ")}` : ""}`, null, form,
    rows.length > 0
      ? table(["Change", "State", "Requested", "Took", "Link", "Reason"], rows, "Requests")
      : empty("No requests found. The list contains only requests that you may see."),
    nextPage("Older requests", next_cursor && { cursor: next_cursor }));
}
