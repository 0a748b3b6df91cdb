// Whether a merged request has taken effect.

import { element, outside } from "muster/elements.js";
import { label } from "muster/words.js";

/** @import { Apply, NotApplied } from "muster/answers.js" */

/** @type {Record<string, [string, string]>} */
const APPLY_STATES = {
  PENDING: ["not applied yet", "wait"],
  APPLIED: ["applied", "good"],
  FAILED: ["failed to apply", "bad"],
  NOT_CONFIRMED: ["not confirmed", "bad"],
  REPLACED: ["replaced before it was applied", "none"],
};

/**
 * The state as a label, and a sentence about its check.
 * @param {Apply} apply
 * @returns {{ label: HTMLElement, text: string, colour: string, sentence: HTMLElement }}
 */
export function applyInWords(apply) {
  const [text, colour] = APPLY_STATES[apply.status] ?? [apply.status, "none"];
  const commit = apply.commit?.slice(0, 8);
  /** @type {Record<string, string>} */
  const results = {
    PENDING: "has no result yet.",
    APPLIED: `has passed on commit ${commit}.`,
    FAILED: `has failed on commit ${commit}. The change stays on the branch, and a later success applies it.`,
    NOT_CONFIRMED: "has not passed in time. The change stays on the branch, and a later success applies it.",
    REPLACED: `has passed on commit ${commit}, which does not have this change.`,
  };
  const sentence = element("span", {}, "The check ", outside(apply.url, apply.check), ` ${results[apply.status] ?? ""}`);
  return { label: label(APPLY_STATES, apply.status), text, colour, sentence };
}

/** The line of a partition with merged requests that are not applied. @param {NotApplied} backlog */
export function backlogLine(backlog) {
  const counts = { FAILED: backlog.failed, NOT_CONFIRMED: backlog.not_confirmed, PENDING: backlog.pending };
  const parts = Object.entries(counts).filter(([, count]) => count > 0).map(([status, count]) => `${count} ${APPLY_STATES[status]?.[0]}`);
  return element("p", { class: backlog.failed + backlog.not_confirmed > 0 ? "bad" : "quiet" }, `Merged requests: ${parts.join(", ")}.`,
    backlog.overdue_revokes > 0 && ` Overdue revokes among them: ${backlog.overdue_revokes}. Their accesses may still work.`);
}
