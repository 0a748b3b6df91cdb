// The lane of one partition: what waits, what runs, what has merged, and who must act.

import { backlogLine } from "muster/apply.js";
import { ago, between, duration, element, link, linked, time } from "muster/elements.js";
import { pauseOrResume } from "muster/orders.js";
import { endsTemporaryRole, firstLine, pathsOf } from "muster/titles.js";
import { capitalized, counted, forgeWords, mergeRequestLink, sentence, state } from "muster/words.js";

/** @import { ActiveBatch, Lane, MergeRequest, Partition, Request, RequestGroup } from "muster/answers.js" */
/** @import { Part } from "muster/elements.js" */

/** Who paused, for a caller who may read neither the name nor the reason. */
const HIDDEN_OPERATOR = "an operator";
const LINES_MAX = 7;
/** For this time, a merged batch shows its members. */
const FRESH_MS = 86_400_000;

/** @param {ActiveBatch | null} batch */
function awaitsReview(batch) {
  return batch !== null && !batch.fail_code && batch.step.startsWith("waits_for_") && batch.step !== "waits_for_target";
}

/** @param {Partition} partition @param {Lane} lane */
function stateOf(partition, lane) {
  if (partition.closed_at) return state("closed", "none");
  if (partition.active_batch?.status === "BLOCKED") return state("blocked", "bad");
  if (partition.paused?.next_trial_at) return state("the pipeline fails", "bad");
  if (partition.paused) return state("paused", "wait");
  if (partition.frozen) return state("frozen", "wait");
  if (awaitsReview(partition.active_batch)) return state("waits for a code review", "wait");
  if (lane.search) return state("searching for a bad change", "wait");
  if (partition.active_batch) return state("running", "run");
  return lane.waiting.count > 0 ? state("waits for a round", "wait") : state("nothing waits", "none");
}

/** @param {Request} request */
function requestLine(request) {
  const address = `#/request/${request.operation_id}`;
  if (request.action === "change") {
    const { name, change } = firstLine(request);
    return [link(address, name, pathsOf(request)), " ", element("span", {}, request.is_rollback && "rollback ", change)];
  }
  const ofAccess = request.action === "grant" ? "gets access to" : "loses access to";
  const effect = endsTemporaryRole(request) ? "loses the temporary role in" : ofAccess;
  return [link(address, request.subject_id), " ", element("span", {}, `${effect} ${request.target_key}`)];
}

/** @param {RequestGroup} group @param {string} address of the whole list */
function groupList({ count, requests }, address) {
  const shown = requests.slice(0, count > LINES_MAX + 1 ? LINES_MAX : count);
  const more = shown.length > 0 ? link(address, `and ${count - shown.length} more`) : `${counted(count, "request")}, not shown`;
  return count > 0 && element("ul", { class: "members" }, shown.map((request) => element("li", {}, requestLine(request))),
    count > shown.length && element("li", { class: "more" }, more));
}

/** @param {string} title @param {Part} detail @param {...(Part | Part[])} parts */
function stage(title, detail, ...parts) {
  return element("div", { class: "stage", role: "group", "aria-label": title },
    element("h3", {}, title, detail && [" ", element("span", {}, detail)]), ...parts);
}

/** `8 requests → pull request #12` @param {{batch_id: string, merge_request: MergeRequest | null}} batch @param {number} count */
function batchHead({ batch_id, merge_request }, count) {
  return element("div", { class: "heading" },
    element("strong", {}, count > 0 && [counted(count, "request"), merge_request && " → "], mergeRequestLink(merge_request)),
    link(`#/batch/${batch_id}`, `Batch ${batch_id}`));
}

/** @param {ActiveBatch} batch @param {number | null | undefined} usual seconds */
function expectedEnd(batch, usual) {
  const started = `Started ${duration(batch.age_s)} ago`;
  const goesOn = batch.status === "RUNNING" && !batch.fail_code && !batch.cannot_open && !/^waits_for_|failed|manual/.test(batch.step);
  if (!goesOn || !usual) return [element("p", { class: "quiet" }, started)];
  const end = usual > batch.age_s ? `ends in about ${duration(usual - batch.age_s)}` : `usually takes ${duration(usual)}`;
  return [
    element("progress", { value: String(Math.min(batch.age_s / usual, 0.95)), "aria-hidden": "true" }),
    element("p", { class: "quiet" }, `${started} · ${end}`),
  ];
}

/** @param {ActiveBatch} batch @param {Lane["running"]} running */
function runningBatch(batch, running) {
  const step = [batch.step_in_words, batch.fail_code && (batch.explanation ?? batch.fail_code)].filter(Boolean).join(": ");
  const colour = batch.fail_code || batch.status === "BLOCKED" || batch.step.includes("failed") ? "bad" : "run";
  return element("div", { class: `batch is-${colour}` }, batchHead(batch, running?.members.count ?? 0),
    running && groupList(running.members, `#/batch/${batch.batch_id}`),
    element("div", { class: "checks" }, element("p", { class: colour }, capitalized(step)),
      running?.note && !awaitsReview(batch) && element("p", {}, sentence(running.note)),
      running && running.checks.length > 0 && element("p", { class: "quiet" }, `Required checks: ${running.checks.join(", ")}`),
      expectedEnd(batch, running?.usual_s)));
}

/** @param {Lane["merged"][number]} merged @param {boolean} hasRoom */
function mergedBatch({ batch, members }, hasRoom) {
  const end = batch.settled_at ?? batch.updated_at;
  return element("div", { class: "batch is-good" }, batchHead(batch, members.count),
    hasRoom && Date.now() - Date.parse(end) < FRESH_MS && groupList(members, `#/batch/${batch.batch_id}`),
    element("p", { class: "checks quiet" }, element("span", { class: "good" }, "✓ Merged "), ago(end),
      ` · took ${duration(between(batch.created_at, end))}`));
}

/** @param {Partition} partition @param {Lane} lane */
function stages({ active_batch: batch, oldest_waiting_age_s: oldest }, { waiting, running, merged }) {
  if (!batch && waiting.count === 0) {
    return merged.length > 0 && stage("Merged", null, element("div", { class: "cards" }, merged.map((one) => mergedBatch(one, true))));
  }
  return element("div", { class: "stages" },
    stage("Waiting", waiting.count > 0 ? `${waiting.count}, the oldest for ${duration(oldest ?? 0)}` : "nothing",
      groupList(waiting, "#/find?status=WAITING")),
    stage("Running", !batch && "nothing", batch && runningBatch(batch, running)),
    merged.length > 0 && stage("Merged", null, merged.map((one, at) => mergedBatch(one, at === 0))));
}

/** @param {NonNullable<Lane["search"]>} search */
function searchOf({ batch_id, suspects, cleared }) {
  const address = `#/batch/${batch_id}`;
  return element("div", { class: "notice fields" },
    element("p", {}, link(address, `Batch ${batch_id}`), " has failed. Muster tries the suspects in smaller batches, and merges the rest."),
    element("div", { class: "cards" }, stage("Suspects", String(suspects.count), groupList(suspects, address)),
      stage("Cleared", String(cleared.count), groupList(cleared, address))));
}

/** What stops the lane, and who must act. @param {Partition} partition @param {string | null | undefined} note */
function stops({ paused, frozen, active_batch: batch, revokes, target_branch }, note) {
  /** @type {(colour: string, action: string, ...parts: (Part | Part[])[]) => HTMLElement} */
  const notice = (colour, action, ...parts) => element("p", { class: `notice ${colour}` }, element("strong", {}, action), " ", ...parts);
  const isBlocked = batch?.status === "BLOCKED" && !batch.fail_code;
  return [
    paused && !paused.next_trial_at && notice("",
      paused.until ? "The pause ends by itself, or an operator resumes earlier." : "An operator must resume the rounds.",
      `Paused by ${paused.by}`, paused.until && [" until ", time(paused.until)], paused.except && ", except for revokes",
      paused.by === HIDDEN_OPERATOR ? "." : [": ", linked(paused.reason)]),
    frozen && notice("", `The freeze ends by itself on ${frozen.until_local}.`,
      "Only an operator can end it earlier. Revokes, returns to an earlier role and the holds of an incident still merge."),
    isBlocked && notice("bad", `An operator must check batch ${batch.batch_id}.`, sentence(batch.explanation ?? batch.code ?? "")),
    batch && awaitsReview(batch) && notice("", `A reviewer must act on the ${forgeWords(batch.merge_request).noun}.`,
      note ? sentence(note) : "It lacks an approval, or has an open thread.", " Open ", mergeRequestLink(batch.merge_request), "."),
    batch?.step === "waits_for_target" && notice("bad", `A developer must repair the branch ${target_branch}.`, "Its own pipeline fails."),
    !isBlocked && batch?.cannot_open && notice("bad", "The forge refuses the batch or does not answer.", "Muster tries again."),
    revokes.failed > 0 && notice("bad", `Failed revokes: ${revokes.failed}.`, "Their accesses still exist."),
  ];
}

/**
 * @param {Partition} partition
 * @param {Lane | undefined} given a closed partition has none
 */
export function laneOf(partition, given) {
  const key = partition.partition;
  const lane = given ?? { partition: key, waiting: { count: partition.waiting, requests: [] }, running: null, search: null, merged: [] };
  return element("article", { class: "card lane", "aria-label": key },
    element("div", { class: "buttons" }, element("h2", {}, link(`#/partition/${key}`, key)), stateOf(partition, lane),
      element("span", { class: "quiet" }, `${partition.project}, branch ${partition.target_branch}`), pauseOrResume(partition)),
    stops(partition, lane.running?.note), lane.search && searchOf(lane.search), stages(partition, lane),
    partition.not_applied && backlogLine(partition.not_applied));
}
