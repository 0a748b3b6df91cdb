// What needs attention in Queue and Deploys: a pipeline that keeps failing, and requests that have not landed.

import { read } from "muster/api.js";
import { ago, element, link, linked, time } from "muster/elements.js";
import { HARMLESS, reasonOf } from "muster/reasons.js";
import { requestLink } from "muster/titles.js";
import { capitalized, label, REQUEST_STATES } from "muster/words.js";

/** @import { Partition, Request } from "muster/answers.js" */

/** Lines of each kind. */
export const ATTENTION_MAX = 5;
/** Nobody can close a rejected change, so it is shown for this time. */
const REJECTED_FOR_MS = 86_400_000;

/** One failure is usual, and its request shows it. The command has the same limit. */
const SERIES_MIN = 2;

/** For the top of a view. @param {Partition[]} partitions */
export function pipelineNotices(partitions) {
  return partitions.map(({ partition, paused, failed_pipelines: failed }) => {
    const series = failed && failed.count >= SERIES_MIN
      && [`${failed.count} pipelines of ${partition} have failed since `, time(failed.since), ", and none has passed. "];
    if (!paused?.next_trial_at) return series && element("p", { class: "notice" }, series);
    return element("p", { class: "notice bad" }, element("strong", {}, `A developer must repair the pipeline of ${partition}.`),
      " ", series, linked(capitalized(paused.reason)), ". Muster tries one request at a time, and continues when one passes.");
  });
}

/** The recent rejected changes that nobody has sent again. */
async function readRejected() {
  const { requests } = await read("requests", { status: "REJECTED", limit: "20" });
  const since = Date.now() - REJECTED_FOR_MS;
  const isRecent = (/** @type {Request} */ request) => Date.parse(request.settled_at ?? request.created_at) > since;
  const recent = requests.filter((request) => request.action === "change" && isRecent(request) && !HARMLESS.includes(request.code ?? ""));

  const isSame = (/** @type {Request} */ a, /** @type {Request} */ b) => a.subject_id === b.subject_id && a.target_key === b.target_key;
  const newest = recent.filter((request) => recent.find((other) => isSame(request, other)) === request).slice(0, ATTENTION_MAX);

  const last = await Promise.all(newest.map((request) =>
    read("requests", { subject: request.subject_id, target: request.target_key, limit: "1" })));
  return newest.filter((request, at) => last[at].requests[0]?.operation_id === request.operation_id);
}

export async function readUnlanded() {
  const [{ requests }, rejected] = await Promise.all([read("requests", { status: "FAILED", limit: "20" }), readRejected()]);
  return { failed: requests.filter((request) => !request.withdraw_requested), rejected };
}

/** @param {Request} request */
function unlandedLine(request) {
  return element("li", {}, label(REQUEST_STATES, request.status), element("strong", {}, requestLink(request)),
    element("span", { class: "quiet" }, `sent by ${request.requester ?? request.requested_by} `, ago(request.created_at),
      request.status === "REJECTED" && [" · ", reasonOf(request)]));
}

/** @param {Request[]} failed @param {Request[]} rejected */
export function unlandedLines(failed, rejected) {
  return [
    ...failed.slice(0, ATTENTION_MAX).map(unlandedLine),
    ...(failed.length > ATTENTION_MAX ? [element("li", {}, link("#/find?status=FAILED", "All failed requests"))] : []),
    ...rejected.map(unlandedLine),
  ];
}
