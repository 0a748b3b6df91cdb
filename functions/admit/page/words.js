// States of the API in words, each with the colour that it is shown in.
"use strict";

/** @type {Record<string, [string, string]>} */
const REQUEST_STATES = {
  WAITING: ["waiting", "wait"],
  IN_BATCH: ["in a batch", "run"],
  MERGED: ["merged", "good"],
  REJECTED: ["rejected", "bad"],
  FAILED: ["failed", "bad"],
  WITHDRAWN: ["withdrawn", "none"],
  CLOSED: ["closed", "none"],
  superseded: ["superseded", "none"],
};

/** @type {Record<string, [string, string]>} */
const BATCH_STATES = {
  RUNNING: ["running", "run"],
  BLOCKED: ["blocked", "bad"],
  SUCCEEDED: ["merged", "good"],
  FAILED: ["failed", "bad"],
};

/** @type {Record<string, string>} */
const STEPS = {
  claimed: "its changes are being prepared",
  rendered: "its commit is being made",
  merge_request_opened: "its merge request is open",
  armed: "it merges when its pipeline passes",
  failing: "it is being withdrawn",
  blocked: "it waits for an operator",
  unblocked: "an operator has unblocked it",
  merging: "Muster waits for the result of a merge",
  conflict_suspected: "it may conflict with the target branch",
  merged: "it is merged",
  closed: "its merge request is closed",
  pipeline_absent: "its pipeline has not started",
  pipeline_underway: "its pipeline is running",
  pipeline_passed: "its pipeline passed",
  pipeline_failed: "its pipeline failed",
  pipeline_canceled: "its pipeline was cancelled",
  pipeline_skipped: "its pipeline was skipped",
  pipeline_manual: "its pipeline waits for a manual job",
};

/** @type {Record<string, [string, string]>} */
const OUTCOMES = {
  merged: ["merged", "good"],
  requeued: ["waits again", "wait"],
  rejected: ["rejected", "bad"],
  failed: ["failed", "bad"],
  withdrawn: ["withdrawn", "none"],
  expelled: ["rejected before the commit", "bad"],
};

/**
 * A state as a coloured label. One that this page does not know is shown as the API names it.
 * @param {Record<string, [string, string]>} states
 * @param {string} state
 * @returns {HTMLElement}
 */
function label(states, state) {
  const [text, colour] = states[state] ?? [state, "none"];
  return element("span", { class: `state ${colour}` }, text);
}

/**
 * Why a request or a batch is in its state: the server's sentence for its code, and the details.
 * @param {any} one
 * @returns {string | null}
 */
function reasonOf(one) {
  const details = one.message ?? one.code ?? one.fail_code ?? null;
  return one.explanation ? `${one.explanation} (${details})` : details;
}

/**
 * The forge's word and number sign, found from the address of a merge request.
 * @param {{url: string | null} | null} mergeRequest
 * @returns {{noun: string, title: string, sign: string}}
 */
function forgeWords(mergeRequest) {
  const isPull = /\/pulls?\/\d+$/.test(mergeRequest?.url ?? "");
  return isPull ? { noun: "pull request", title: "Pull request", sign: "#" } : { noun: "merge request", title: "Merge request", sign: "!" };
}

/**
 * @param {string} step
 * @param {{url: string | null} | null} mergeRequest
 * @returns {string}
 */
function stepInWords(step, mergeRequest) {
  return STEPS[step]?.replace("merge request", forgeWords(mergeRequest).noun) ?? step.replaceAll("_", " ");
}
