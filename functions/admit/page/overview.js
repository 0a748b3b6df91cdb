// The first view: a person's decisions, accesses and requests, and for operators the partitions.

import { ownAccesses } from "muster/accesses.js";
import { read, readSeldom } from "muster/api.js";
import { offerRow } from "muster/ask.js";
import { element, link, panel, rows, screenOf } from "muster/elements.js";
import { me, seesAll } from "muster/header.js";
import { ownRequests } from "muster/my_requests.js";
import { askButton, mayAsk } from "muster/offers.js";
import { installation } from "muster/partitions.js";
import { inbox } from "muster/proposals.js";

/** Entries of each list in the first view. */
const FEW = 6;

async function ownLists() {
  const [accesses, requests, offered] = await Promise.all([
    ownAccesses(FEW, null), ownRequests(2 * FEW, new URLSearchParams()), seesAll() ? null : readSeldom("offers", { limit: String(FEW) }),
  ]);
  const offers = offered?.offers.filter(mayAsk) ?? [];
  return element("div", { class: "columns" },
    element("div", {},
      panel("My accesses", accesses.next_cursor && link("#/accesses", "All my accesses"), accesses.list),
      offers.length > 0 && panel("I may ask for", link("#/ask", "Search all targets"), rows(offers.map(offerRow)))),
    panel("My requests", requests.older && link("#/requests", "All my requests"), requests.list));
}

export async function overview() {
  const [waiting, whole, own] = await Promise.all([
    me.is_owner && read("proposals", { view: "inbox", limit: String(FEW) }),
    seesAll() || me.invokes_functions || !me.person ? installation(FEW) : null,
    me.person && ownLists(),
  ]);
  return screenOf("Overview", me.person && askButton(),
    waiting && panel("Waiting for my decision", waiting.next_cursor && link("#/decisions", "All that wait"), inbox(waiting.proposals)),
    whole?.now, own, whole?.lastDays);
}
