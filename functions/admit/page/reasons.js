// Why a request, a proposal or a batch is in its state, and what its requester can do.

import { duration, element, linked, outside, time } from "muster/elements.js";
import { sentence } from "muster/words.js";

/** @import { Batch, Request } from "muster/answers.js" */

/** @typedef {Omit<NonNullable<Request["waits"]>, "for">} Waits */
/**
 * Why a request, a proposal or a batch is in its state.
 * @typedef {Pick<Request, "code" | "explanation"> & {status?: string}
 *   & Partial<Pick<Request, "batch_id" | "message" | "merge_request"> & Pick<Batch, "fail_code">>} Reasons
 */

/** The message of these codes only repeats the explanation. */
const WITHOUT_DETAILS = ["superseded", "adopted"];
/** Codes with which Muster itself withdraws a request of a batch. The command has the same list. */
const WITHDRAWN_BY_MUSTER = ["revoked", "superseded", "target_red", "value_replaced"];

/**
 * The server's sentence for the code, and the details.
 * @param {Reasons} one
 * @returns {HTMLElement | null}
 */
export function reasonOf(one) {
  const code = one.code ?? one.fail_code;
  // Its code and its message are those of its batch, which may have failed because of another request.
  const hasLeftBatch = one.status === "WITHDRAWN" && Boolean(one.batch_id);
  if (hasLeftBatch && !WITHDRAWN_BY_MUSTER.includes(code ?? "")) return null;
  const message = hasLeftBatch || (one.explanation && WITHOUT_DETAILS.includes(code ?? "")) ? null : one.message;
  // A message can begin with the code, and the addresses of the merge request and its pipeline. The merge request has its own link.
  const [, address, pipeline, rest] = message?.match(/^(?:\w+: )?(\S+?)(?:, pipeline (\S+?))?(?:, (.*))?$/s) ?? [];
  const isKnown = address && address === one.merge_request?.url && (one.explanation || address === message);
  const details = (isKnown ? rest : message?.replace(`${code}: `, "")) ?? "";
  const explanation = code === "already_applied" && details.startsWith("nothing to ") ? null : one.explanation;
  const texts = [explanation?.replace(/\bplace(s?)\b/g, "key$1") ?? "", details].filter(Boolean);
  const told = [...new Set(texts.map(sentence))];
  if (told.length === 0 && code && !message) told.push(`Muster gives the code ${code}.`);
  if (told.length === 0) return null;
  return element("span", {}, linked(told.join(" ")), isKnown && pipeline ? [" ", outside(pipeline, "Show the pipeline")] : null);
}

/** The normal end of a late or repeated job. The newer value is there, so nobody must act. */
export const HARMLESS = ["late_sequence", "landed_before"];

/** @param {Request} request @returns {string | null} */
export function nextStep({ status, code, action, withdraw_requested, may_return, may_withdraw, keeps_hold, failed_in_a_row }) {
  const withdrawal = (/** @type {string} */ purpose) => (may_withdraw ? ` To ${purpose}, press Withdraw.` : "");
  const series = failed_in_a_row
    && `${failed_in_a_row} pipelines have failed in a row, some without this request, so the CI itself may be the cause. When it works,`;
  if (status === "REJECTED" && HARMLESS.includes(code ?? "")) return null;
  if (status === "REJECTED" && series) return `${series} send the request again.`;
  if (status === "REJECTED") return "Correct this, and send the request again.";
  if (status === "CLOSED" && may_return) {
    return `If the newer request does not land, Muster sends this value again.${withdrawal("prevent that")}`;
  }
  if (status !== "FAILED") return null;
  if (withdraw_requested) return "Muster closes the request when it has confirmed that its change is not on the branch.";
  if (keeps_hold) {
    return `Its hold stays, so jobs cannot change its keys. ${series || "When the problem is gone,"} roll back or hold again. `
      + `To let jobs pass, end the hold.${withdrawal("give up both the change and its hold")}`;
  }
  if (action === "revoke") return `The access still exists, and Muster tries again to remove it.${withdrawal("keep the access")}`;
  const remedy = action === "grant" ? "ask for the access again" : "send a new value";
  return `${series || "Correct this and"} ${remedy}, which closes this request.${withdrawal("give it up")}`;
}

/** @param {Waits} waits @returns {HTMLElement | null} nothing if no pause stops the request */
export function pauseInWords({ paused_by, pause_reason, paused_until }) {
  if (!paused_by) return null;
  return element("span", {}, `Paused by ${paused_by}`, paused_until && [" until ", time(paused_until)],
    pause_reason && [": ", element("q", {}, linked(pause_reason))], ".");
}

/** @param {Waits} waits */
export function waitingNotice(waits) {
  const { position, about_s, warning } = waits;
  const queue = position && (position === 1 ? " It is next in the queue." : ` It is number ${position} in the queue.`);
  const pause = pauseInWords(waits);
  return element("p", { class: "notice" }, pause ?? sentence(waits.reason), warning && ` ${sentence(warning)}`, queue,
    about_s !== null && ` It merges in about ${duration(about_s)}.`);
}
