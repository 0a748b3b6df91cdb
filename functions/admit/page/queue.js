// The view Queue: what needs attention, a lane for each partition, and the last week.

import { read, readSeldom, Refusal } from "muster/api.js";
import { pipelineNotices, readUnlanded, unlandedLines } from "muster/attention.js";
import { behindNotices } from "muster/behind.js";
import { lastWeek } from "muster/charts.js";
import { burstButton } from "muster/demo.js";
import { command, duration, element, empty, link, panel, screenOf, time } from "muster/elements.js";
import { laneOf } from "muster/lanes.js";
import { atOneTime } from "muster/one_time.js";
import { quoted } from "muster/proposals.js";
import { batchTable } from "muster/requests.js";
import { releaseHoldButton } from "muster/rollback.js";
import { holdLink } from "muster/values.js";
import { forgeWords, state } from "muster/words.js";

/** @import { Hold, Status } from "muster/answers.js" */

const WHILE_BUSY_MS = 2_000;

/** The batches at the last read of the last week. Its figures change only with them. */
let countedBatches = "";

/** @param {Status} status */
function troubles(status) {
  const forges = status.forges.filter((forge) => forge.state !== "CLOSED");
  return [
    ...pipelineNotices(status.partitions),
    ...forges.map(({ forge, state: circuit, until, detail }) => element("p", { class: "notice bad" },
      `${forge} ${circuit === "LIMITED" ? "asked Muster to wait" : "does not answer"}`, until && [" until ", time(until)], ". ", detail)),
    ...behindNotices(status.behind),
    status.outbox.given_up > 0 && element("p", { class: "notice bad" },
      `Muster gave up ${status.outbox.given_up} calls to the forge or the queue after too many attempts. An operator must check them.`),
    status.outbox.lag_s > 300
      && element("p", { class: "notice" }, `Calls to the forge or the queue are ${duration(status.outbox.lag_s)} late.`),
  ];
}

/** @param {Hold} hold @param {Hold[]} all */
function holdRow(hold, all) {
  return element("li", {}, state("held", "wait"), element("strong", {}, holdLink(hold)),
    element("span", { class: "quiet" }, `by ${hold.holder}`, hold.reason && [" · ", quoted(hold.reason)]), releaseHoldButton(hold, all));
}

/** @param {string | null} key of the only partition to show */
async function readQueue(key) {
  const [{ failed, rejected }, [status, { holds }]] = await atOneTime(readUnlanded, (unlanded) => unlanded.failed,
    () => Promise.all([read("status", { view: "queue" }), read("holds")]));
  const batches = JSON.stringify([
    key, status.partitions.map((one) => [one.active_batch?.batch_id, one.failed_pipelines?.count]),
    status.lanes?.map((lane) => lane.merged[0]?.batch.batch_id),
  ]);
  const history = await readSeldom("history", { partition: key, days: "7" }, batches !== countedBatches);
  countedBatches = batches;

  const partitions = status.partitions.filter((one) => (key ? one.partition === key : !one.closed_at));
  const lanes = partitions.map((partition) => laneOf(partition, status.lanes?.find((lane) => lane.partition === partition.partition)));

  const isShown = (/** @type {{partition: string}} */ one) => partitions.some(({ partition }) => partition === one.partition);
  const held = holds.filter(isShown).map((hold) => holdRow(hold, holds));
  const lines = [...unlandedLines(failed.filter(isShown), rejected.filter(isShown)), ...held];
  const attention = lines.length > 0 && panel("Needs attention", null, element("ul", { class: "box problems" }, lines));

  return { status, attention, lanes, week: lastWeek(history) };
}

export async function queueView() {
  const { status, attention, lanes, week } = await readQueue(null);
  const batches = [...status.partitions.map((one) => one.active_batch), ...(status.lanes ?? []).map((one) => one.merged[0]?.batch)];
  const { noun } = forgeWords(batches.find((batch) => batch?.merge_request)?.merge_request ?? null);
  const view = screenOf("Queue", burstButton(),
    element("p", { class: "lead" }, `Deploys and access changes wait here. Muster lands many of them in Git with one ${noun}.`),
    troubles(status), element("div", { class: "queue" }, attention, lanes, week),
    lanes.length === 0 && empty("There is no partition yet, so Muster knows no repository. Run ", command("muster setup"),
      " in a checkout of yours."),
    lanes.length > 0 && !week && !batches.some(Boolean) && empty("To send a request, ", link("#/ask", "ask for access"), " or run ",
      command("muster set FILE KEY=VALUE --wait"), "."));
  const isBusy = status.partitions.some((one) => (one.active_batch?.progress_age_s ?? one.oldest_waiting_age_s ?? Infinity) < 60);
  if (isBusy) view.dataset.againMs = String(WHILE_BUSY_MS);
  return view;
}

/** @param {string} key */
export async function partitionView(key) {
  const [{ batches }, queue] = await atOneTime(() => read("batches", { partition: key, limit: "50" }), (page) => page.batches,
    () => readQueue(key));
  const { status, attention, lanes, week } = queue;
  if (lanes.length === 0) throw new Refusal(404, `There is no partition ${key}.`);
  return screenOf(`Partition ${key}`, link("#/find?status=WAITING", "Requests that wait", { class: "button" }), troubles(status),
    element("div", { class: "queue" }, attention, lanes, week), batches.length > 0 && panel("Last batches", null, batchTable(batches)));
}
