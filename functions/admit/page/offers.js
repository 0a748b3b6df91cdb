// Offers: the targets that the caller may ask for, and the search for them.

import { nextPage } from "muster/address.js";
import { read } from "muster/api.js";
import { link } from "muster/elements.js";
import { field, searchForm, textInput } from "muster/forms.js";

/** @import { Offer, Rule } from "muster/answers.js" */

/** A view shows only some of the offers. It reads further pages until it has this many, or has made this many calls. */
const OFFERS_MIN = 25;
const READS_MAX = 5;

/** What a partition without rules allows. Only operators get its offers. @type {Rule} */
const ANYTHING = {
  name: "", roles: ["*"], longest_s: null, approvals: 0, approvers: [], break_glass: false, for_self: true, for_others: true,
  needs_reason: false,
};

/** @param {Offer} offer @returns {Rule[]} */
export function rulesOf(offer) {
  return offer.has_rules ? offer.rules : [ANYTHING];
}

/** @param {Offer} offer */
export function mayAsk(offer) {
  return !offer.is_closed && rulesOf(offer).length > 0;
}

/** @param {string} target */
export function askAddress(target) {
  return `#/ask/${encodeURIComponent(target)}`;
}

export function askButton() {
  return link("#/ask", "Ask for access", { class: "button primary", id: "ask" });
}

/**
 * The offers for a search. A rule can also allow a target that is not stored yet, so the text is also tried as a name.
 * @param {URLSearchParams} query
 * @param {(offer: Offer) => boolean} isWanted
 * @param {"review"} [view]
 * @returns {Promise<{offers: Offer[], named: Offer | null, more: HTMLElement | null}>}
 *   `named`: the offer for that name, unless the list has it
 */
export async function findOffers(query, isWanted, view) {
  const search = query.get("search");
  const cursor = query.get("cursor");
  const readPage = (/** @type {string | null} */ cursor) => read("offers", { view, search, cursor });
  let { offers, next_cursor } = await readPage(cursor);
  for (let reads = 1; next_cursor && offers.filter(isWanted).length < OFFERS_MIN && reads < READS_MAX; reads++) {
    const next = await readPage(next_cursor);
    offers = [...offers, ...next.offers];
    next_cursor = next.next_cursor;
  }
  const isListed = offers.some((offer) => offer.target_key.toLowerCase() === search?.toLowerCase());
  const named = search && !cursor && !isListed ? (await read("offers", { target: search })).offers[0] : null;
  return { offers: offers.filter(isWanted), named, more: nextPage("More targets", next_cursor && { cursor: next_cursor }) };
}

/**
 * @param {string} address
 * @param {string} name of the field
 * @param {URLSearchParams} query
 */
export function nameSearch(address, name, query) {
  return searchForm(address, "Search",
    field(name, textInput("search", query.get("search"), { type: "search", maxlength: "128", placeholder: "A part of its name" })));
}
