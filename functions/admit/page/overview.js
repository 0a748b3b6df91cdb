// The first view: a person's decisions, accesses and requests, and for operators the partitions.

import { ownAccesses } from "muster/accesses.js";
import { read, readSeldom } from "muster/api.js";
import { offerRow } from "muster/ask.js";
import { ago, element, link, panel, row, rows, screenOf } from "muster/elements.js";
import { me, seesAll } from "muster/header.js";
import { ownRequests } from "muster/my_requests.js";
import { askButton, mayAsk } from "muster/offers.js";
import { installation } from "muster/partitions.js";
import { inbox, inboxRow, quoted } from "muster/proposals.js";
import { requestState } from "muster/requests.js";
import { reviewPanel } from "muster/reviews.js";
import { requestLink } from "muster/titles.js";

/** Entries of each list in the first view. */
const FEW = 6;
/** How long the first view lists a break-glass request. */
const REVIEW_MS = 14 * 86_400_000;

async function ownLists() {
  const [accesses, requests, offered] = await Promise.all([
    ownAccesses(FEW, null), ownRequests(FEW, new URLSearchParams()), seesAll() ? null : readSeldom("offers", { limit: String(FEW) }),
  ]);
  const offers = offered?.offers.filter(mayAsk) ?? [];
  return element("div", { class: "columns" },
    element("div", {},
      panel("My accesses", accesses.next_cursor && link("#/accesses", "All my accesses"), accesses.list),
      offers.length > 0 && panel("I may ask for", link("#/ask", "Search all targets"), rows(offers.map(offerRow)))),
    panel("My requests", requests.older && link("#/requests", "All my requests"), requests.list));
}

async function emergencies() {
  const { requests } = await read("requests", { break_glass: "true", limit: "100" });
  const entries = requests.filter((one) => Date.now() - Date.parse(one.created_at) < REVIEW_MS).slice(0, FEW)
    .map((one) => row(requestLink(one), [ago(one.created_at), one.reason && quoted(one.reason)], requestState(one)));
  return entries.length > 0 && panel("Break-glass to review", link("#/find?break_glass=true", "All break-glass requests"), rows(entries));
}

/** The open proposals that wait for other persons. */
async function undecided() {
  const { proposals, next_cursor } = await read("proposals", { status: "OPEN" });
  const entries = proposals.filter((one) => !one.may_decide).map(inboxRow);
  return entries.length > 0 && panel("Waiting for approval", (entries.length > FEW || next_cursor) && link("#/proposals", "All that wait"),
    rows(entries.slice(0, FEW)));
}

export async function overview() {
  const [waiting, due, open, urgent, whole, own] = await Promise.all([
    me.is_owner && read("proposals", { view: "inbox", limit: String(FEW) }),
    reviewPanel(),
    seesAll() && undecided(),
    (me.is_owner || seesAll()) && emergencies(),
    seesAll() || me.invokes_functions || !me.person ? installation(FEW) : null,
    me.person && ownLists(),
  ]);
  return screenOf("Overview", me.person && askButton(),
    waiting && panel("Waiting for my decision", waiting.next_cursor && link("#/decisions", "All that wait"), inbox(waiting.proposals)),
    due, open, urgent, whole?.now, own, whole?.lastDays);
}
