// Shows the server's sentences about the state of a request, a proposal or a batch.

import { duration, element, linked, time } from "muster/elements.js";
import { mergeRequestLink, sentence } from "muster/words.js";

/** @import { MergeRequest, Request } from "muster/answers.js" */

/** A name in backticks, or a time of the API. */
const MARKED = /(`[^`]+`|\d{4}-\d\d-\d\dT[\d:.]+Z)/;

/** A sentence of the server, with links and with the reader's own times. @param {string} text */
function shown(text) {
  const marked = (/** @type {string} */ part) => (part.startsWith("`") ? element("code", {}, part.slice(1, -1)) : time(part));
  return element("span", {}, text.split(MARKED).map((part, at) => (at % 2 === 1 ? marked(part) : linked(part))));
}

/**
 * @param {{why?: string, merge_request?: MergeRequest | null}} one
 * @returns {HTMLElement | null}
 */
export function reasonOf({ why, merge_request }) {
  if (!why) return null;
  const parts = merge_request?.url ? sentence(why).split(merge_request.url) : [sentence(why)];
  return element("span", {}, parts.flatMap((part, at) => [at > 0 && mergeRequestLink(merge_request ?? null), shown(part)]));
}

/** The normal end of a late or repeated job. The newer value is there, so nobody must act. */
export const HARMLESS = ["late_sequence", "landed_before"];

/** @param {Request} request @returns {string | null} */
export function nextStep({ next_for_person }) {
  return next_for_person ?? null;
}

/** @param {{warning?: string}} waits of a proposal @returns {HTMLElement | null} nothing if no pause will stop it */
export function pauseInWords({ warning }) {
  return warning ? shown(sentence(warning)) : null;
}

/** @param {NonNullable<Request["waits"]>} waits */
export function waitingNotice({ reason, paused_by, position, about_s, warning }) {
  const queue = position && (position === 1 ? " It is next in the queue." : ` It is number ${position} in the queue.`);
  // The reason for a pause begins with a name, which must keep its letters.
  return element("p", { class: "notice" }, shown(sentence(paused_by ? `it waits, because ${reason}` : reason)),
    warning && ` ${sentence(warning)}`, queue, about_s !== null && ` It merges in about ${duration(about_s)}.`);
}
