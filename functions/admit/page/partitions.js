// Partitions: what runs, what waits and why.

import { read, readSeldom, Refusal } from "muster/api.js";
import { backlogLine } from "muster/apply.js";
import { historyCharts } from "muster/charts.js";
import { ago, duration, element, empty, link, linked, panel, row, rows, screenOf, time } from "muster/elements.js";
import { pauseOrResume } from "muster/orders.js";
import { quoted } from "muster/proposals.js";
import { reasonOf } from "muster/reasons.js";
import { batchTable, requestRow } from "muster/requests.js";
import { BATCH_STATES, counted, mergeRequestLink, stepInWords } from "muster/words.js";

/** @import { ActiveBatch, Batch, Hold, Partition, Status } from "muster/answers.js" */

/** Who paused, for a caller who may read neither the name nor the reason. */
const HIDDEN_OPERATOR = "an operator";

/** @param {Partition} partition @returns {[string, string]} */
function stateOf(partition) {
  if (partition.closed_at) return ["closed", "none"];
  if (partition.active_batch?.status === "BLOCKED") return ["blocked", "bad"];
  if (partition.paused) return ["paused", "wait"];
  if (partition.frozen) return ["frozen", "wait"];
  if (partition.active_batch) return ["running", "run"];
  return partition.waiting > 0 ? ["waiting for a round", "wait"] : ["idle", "good"];
}

/** @param {ActiveBatch | null} batch the active batch of a partition */
function activeBatch(batch) {
  if (!batch) return null;
  const name = link(`#/batch/${batch.batch_id}`, `Batch ${batch.batch_id}`);
  const merge = mergeRequestLink(batch.merge_request);
  const isBlocked = batch.status === "BLOCKED";
  const step = batch.fail_code
    ? `it is being withdrawn, because ${batch.explanation ?? batch.fail_code}`
    : stepInWords(batch.step, batch.merge_request);
  return [
    element("p", {}, name, !isBlocked && `: ${step}`, merge && ", ", merge),
    element("p", { class: "quiet" }, `Started ${duration(batch.age_s)} ago, last progress ${duration(batch.progress_age_s)} ago`),
    isBlocked && element("p", { class: "bad" }, "It is blocked, and waits for an operator. ", reasonOf(batch)),
    !isBlocked && batch.cannot_open
      && element("p", { class: "bad" }, "The forge refuses the batch or does not answer. Muster tries again."),
  ];
}

/**
 * @param {Partition} partition
 * @param {Batch[]} recent its last batches, newest first
 */
function partitionCard(partition, recent) {
  const [text, colour] = stateOf(partition);
  const waits = partition.waiting === 0
    ? "No requests wait for a round."
    : `${partition.waiting} waiting, the oldest for ${duration(partition.oldest_waiting_age_s)}.`;
  const paused = partition.paused;
  return element("article", { class: "card" },
    element("h3", {}, element("a", { href: `#/partition/${partition.partition}` }, partition.partition),
      element("span", { class: `state ${colour}` }, text)),
    element("p", { class: "quiet" }, `${partition.project}, branch ${partition.target_branch}`),
    activeBatch(partition.active_batch),
    element("p", {}, waits),
    paused && element("p", { class: "wait" }, `Paused by ${paused.by}`, paused.until && [" until ", time(paused.until)],
      paused.by === HIDDEN_OPERATOR ? "." : [": ", linked(paused.reason)]),
    partition.frozen &&
      element(
        "p",
        { class: "wait" },
        `Frozen until ${partition.frozen.until_local}. Only revokes, returns to an earlier role and the holds of an incident are merged.`,
      ),
    partition.revokes.failed > 0
      && element("p", { class: "bad" }, `Failed revokes: ${partition.revokes.failed}. Their accesses still exist.`),
    partition.not_applied && backlogLine(partition.not_applied),
    recent.length > 0 && element("ul", { class: "strip", "aria-label": "Last batches, newest first" }, recent.map(batchMark)));
}

/** @param {Batch} batch */
function batchMark(batch) {
  const [text, colour] = BATCH_STATES[batch.status] ?? [batch.status, "none"];
  const says = `Batch ${batch.batch_id}: ${text}, ${counted(batch.member_count, "request")}`;
  const mark = { RUNNING: "…", SUCCEEDED: "✓", FAILED: "✕", BLOCKED: "!" }[batch.status] ?? "…";
  return element("li", {}, link(`#/batch/${batch.batch_id}`, mark, { class: colour, title: says, "aria-label": says }));
}

/** A line breaks only before an option. @param {string} text */
function command(text) {
  return element("code", {}, text.split(/ (?=--)/).flatMap((part, at) => [at > 0 && " ", element("span", { class: "unbroken" }, part)]));
}

/** @param {Hold[]} holds */
function holdList(holds) {
  const title = (/** @type {Hold} */ { keys, path }) => (keys.length > 0 ? `${keys.join(", ")} in ${path}` : path);
  const entries = holds.map((hold) => row(link(`#/request/${hold.operation_id}`, title(hold)),
    [`held by ${hold.holder}`, ago(hold.created_at), hold.reason && quoted(hold.reason)]));
  return entries.length > 0
    && panel("Holds", element("span", { class: "quiet" }, "To end one: ", command("muster release")), rows(entries));
}

/** @param {Status} status */
function troubles(status) {
  const forges = status.forges.filter((forge) => forge.state !== "CLOSED");
  return [
    ...forges.map(({ forge, state, until, detail }) => element("p", { class: "notice bad" },
      state === "LIMITED" ? `${forge} asked Muster to wait` : `${forge} does not answer`, until && [" until ", time(until)], ". ", detail)),
    status.outbox.given_up > 0 && element("p", { class: "notice bad" },
      `Muster gave up ${status.outbox.given_up} calls to the forge or the queue after too many attempts. An operator must check them.`),
    status.outbox.lag_s > 300
      && element("p", { class: "notice" }, `Calls to the forge or the queue are ${duration(status.outbox.lag_s)} late.`),
  ];
}

/**
 * The operators' part of the overview: all partitions with the newest requests, and the last days.
 * @param {number} few number of requests
 */
export async function installation(few) {
  const [status, { batches }, { requests }, { holds }, history] = await Promise.all([
    read("status"), read("batches", { limit: "100" }), read("requests", { adopted: "false", limit: String(few) }),
    read("holds"), readSeldom("history", {}),
  ]);
  const cards = status.partitions.map((partition) =>
    partitionCard(partition, batches.filter((batch) => batch.partition === partition.partition).slice(0, 12)));
  const noPartition = ["There is no partition yet, so Muster knows no repository. An operator creates one:",
    command('muster partition set default --project GROUP/NAME --branch main --allow FOLDER/ --reason "first partition"')];
  const noRequest = cards.length === 0 ? "There are no requests yet. They need a partition." : [
    "There are no requests yet. ", link("#/ask", "Ask for access"), ", or send one from a terminal:",
    command("muster grant PERSON TARGET --wait"), command("muster set FILE KEY=VALUE --wait")];
  const now = element("div", {}, troubles(status),
    element("div", { class: "columns" },
      element("div", {},
        panel("Partitions", null, cards.length > 0 ? element("div", { class: "cards" }, cards) : empty(noPartition)), holdList(holds)),
      panel("Newest requests", link("#/find", "Find requests"), rows(requests.map(requestRow), noRequest))));
  return { now, lastDays: requests.length > 0 && historyCharts(history) };
}

/** @param {string} key */
export async function partitionView(key) {
  const [status, { batches }, { holds }, history] = await Promise.all([
    read("status"), read("batches", { partition: key, limit: "50" }), read("holds"), readSeldom("history", { partition: key }),
  ]);
  const partition = status.partitions.find((one) => one.partition === key);
  if (!partition) throw new Refusal(404, `There is no partition ${key}.`);
  const buttons = [link("#/find?status=WAITING", "Requests that wait", { class: "button" }), pauseOrResume(partition)];
  return screenOf(`Partition ${key}`, buttons, troubles(status), partitionCard(partition, []),
    holdList(holds.filter((hold) => hold.partition === key)),
    historyCharts(history), element("h2", {}, "Last batches"), batchTable(batches));
}
