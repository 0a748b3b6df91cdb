// The view Inbox: what the caller must decide or review.

import { nextPage } from "muster/address.js";
import { read } from "muster/api.js";
import { ago, empty, link, panel, row, rows, screenOf } from "muster/elements.js";
import { me, seesAll } from "muster/header.js";
import { atOneTime } from "muster/one_time.js";
import { inboxRows } from "muster/promotions.js";
import { quoted } from "muster/proposals.js";
import { requestState } from "muster/requests.js";
import { countInbox, reviewPanel } from "muster/reviews.js";
import { requestLink } from "muster/titles.js";
import { readOwn, unfinishedAfterDecision } from "muster/unfinished.js";

/** @import { Reads } from "muster/answers.js" */

/** Entries of each list that needs no action of the caller. */
const FEW = 6;
/** How long the inbox lists a break-glass request. */
const REVIEW_MS = 14 * 86_400_000;

/** @param {Reads["proposals"]} page */
function decisions({ proposals, next_cursor }) {
  return (proposals.length > 0 || next_cursor) && panel("Waiting for my decision", null,
    rows(inboxRows(proposals), "None on this page."), nextPage("Older requests", next_cursor && { cursor: next_cursor }));
}

async function emergencies() {
  const { requests } = await read("requests", { break_glass: "true", limit: "100" });
  const entries = requests.filter((one) => Date.now() - Date.parse(one.created_at) < REVIEW_MS).slice(0, FEW)
    .map((one) => row(requestLink(one), [ago(one.created_at), one.reason && quoted(one.reason)], requestState(one)));
  return entries.length > 0 && panel("Break-glass to review", link("#/find?break_glass=true", "All break-glass requests"), rows(entries));
}

/** The open proposals that wait for other persons. @param {Reads["proposals"]} page */
function undecided({ proposals, next_cursor }) {
  const entries = inboxRows(proposals.filter((one) => !one.may_decide));
  return entries.length > 0 && panel("Waiting for approval", (entries.length > FEW || next_cursor) && link("#/proposals", "All that wait"),
    rows(entries.slice(0, FEW)));
}

/** @param {URLSearchParams} query */
export async function inboxView(query) {
  const readLists = () => Promise.all([read("proposals", { status: "OPEN" }), readOwn()]);
  const readRest = () => Promise.all([
    me.is_owner && read("proposals", { view: "inbox", cursor: query.get("cursor") }), reviewPanel(),
    (me.is_owner || seesAll()) && emergencies(), read("me").then((caller) => countInbox(caller)),
  ]);
  const [[open, own], [inbox, due, urgent]] = await atOneTime(readLists, ([{ proposals }, all]) => [...proposals, ...all], readRest);

  const waiting = inbox && decisions(inbox);
  return screenOf("Inbox", me.has_reviews && link("#/reviews", "All access reviews", { class: "button" }),
    !waiting && !due && empty("Nothing waits for your decision."), waiting, due, urgent, undecided(open), unfinishedAfterDecision(own));
}
