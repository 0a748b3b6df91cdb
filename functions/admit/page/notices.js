// The notice about the user's last action. It is green only after a success, and it follows what the action has begun.

import { read, Refusal } from "muster/api.js";
import { element, link, linked } from "muster/elements.js";
import { fill } from "muster/header.js";
import { capitalized, PROPOSAL_STATES, REQUEST_STATES } from "muster/words.js";

/**
 * A request or a proposal that an action has made, or has withdrawn.
 * @typedef {{name: string, operation_id?: string | null, proposal_id?: string, isWithdrawal?: boolean}} Sent
 */
/** @typedef {Sent & {state?: string, colour?: string, mayChange?: boolean}} Followed it has a colour from its end on */
/** @typedef {{text: string, colour: string, sent?: Followed[], note?: string}} Notice */

/** @type {Notice | null} */
let shown = null;
/** When the notice got its last news. */
let shownAt = new Date();
/** A later action of another person can outdate a success, so its notice ends. */
const SUCCESS_MS = 60_000;

/** @param {string} text @returns {Notice} */
export function succeeded(text) {
  return { text, colour: "good" };
}

/** @param {string} text @returns {Notice} */
export function failed(text) {
  return { text, colour: "bad" };
}

/**
 * When one of `sent` has ended, their states replace the text.
 * @param {string} text
 * @param {Sent[]} sent
 * @param {string} [note] what the action has not done; it stays
 * @returns {Notice}
 */
export function underway(text, sent, note) {
  return { text, colour: "run", sent, note };
}

/** Replaces the notice. @param {Notice | null} notice */
export function tell(notice) {
  shown = notice;
  shownAt = new Date();
  showNotice();
}

/** @param {unknown} error */
export function showProblem(error) {
  scrollTo(0, 0);
  tell(failed(error instanceof Error ? error.message : String(error)));
}

/** @param {Followed} one */
async function readState(one) {
  if (!one.operation_id) {
    const proposal = await read(`proposals/${one.proposal_id}`);
    one.operation_id = proposal.operation_id;
    one.state = PROPOSAL_STATES[proposal.status]?.[0];
    if (proposal.status !== "OPEN" && !proposal.operation_id) one.colour = "bad";
  }
  if (!one.operation_id) return;

  const { status, superseded_by, withdraw_requested } = await read(`requests/${one.operation_id}`);
  const [state, colour] = REQUEST_STATES[superseded_by ? "superseded" : status] ?? [status, "none"];
  one.state = state;
  one.colour = undefined;
  // Muster tries a failed revoke again.
  one.mayChange = status === "FAILED";
  if (status === "WAITING" || status === "IN_BATCH" || (status === "FAILED" && withdraw_requested)) return;
  if (one.isWithdrawal) one.colour = status === "MERGED" ? "bad" : "good";
  else one.colour = status === "MERGED" && withdraw_requested ? "none" : colour;
}

/** Call it after the reads of a view, so that the notice is not older than the view. Returns whether something has ended. */
export async function readNotice() {
  const notice = shown;
  const ends = () => notice?.sent?.map((one) => one.colour).join();
  const before = ends();
  try {
    await Promise.all((notice?.sent ?? []).filter((one) => !one.colour || one.mayChange).map(readState));
  } catch (error) {
    if (!(error instanceof Refusal) || error.status !== 404) throw error;
    if (shown === notice) shown = null;
  }
  if (ends() === before) return false;
  shownAt = new Date();
  return true;
}

/** Such as "Merged: cart, mail. Rejected: pay." @param {Followed[]} sent */
function statesOf(sent) {
  const address = (/** @type {Sent} */ one) => (one.operation_id ? `#/request/${one.operation_id}` : `#/proposals/${one.proposal_id}`);
  return [...new Set(sent.map(({ state }) => state))].flatMap((state, at) => [
    `${at > 0 ? " " : ""}${capitalized(state ?? "sent")}: `,
    ...sent.filter((one) => one.state === state).flatMap((one, at) => [at > 0 && ", ", link(address(one), one.name)]), ".",
  ]);
}

/** @param {Notice} notice */
function colourOf({ colour, sent = [], note }) {
  if (note || sent.some((one) => one.colour === "bad")) return "bad";
  if (sent.length === 0 || sent.some((one) => !one.colour)) return colour;
  return sent.every((one) => one.colour === "good") ? "good" : "wait";
}

export function showNotice() {
  if (shown && colourOf(shown) === "good" && Date.now() - shownAt.getTime() > SUCCESS_MS) shown = null;
  const sent = shown?.sent ?? [];
  fill("#done", shown && element("p", { class: `notice ${colourOf(shown)}`, "data-time": shownAt.toLocaleTimeString() },
    sent.some((one) => one.colour) ? statesOf(sent) : linked(shown.text), shown.note && ` ${shown.note}`));
}
