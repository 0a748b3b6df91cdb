// Who has access to a target.

import { accessEnd, accessState } from "muster/accesses.js";
import { nextPage, withQuery } from "muster/address.js";
import { call, KEPT_MS, read, readSeldom } from "muster/api.js";
import { element, empty, link, row, rows, screenOf, table, time } from "muster/elements.js";
import { button, problem } from "muster/forms.js";
import { fill, seesAll } from "muster/header.js";
import { findOffers, targetSearch } from "muster/offers.js";
import { attributesInWords, mergeRequestLink } from "muster/words.js";

/** @param {URLSearchParams} query */
export async function targetsView(query) {
  const { offers, named, more } = await findOffers(query);
  const entries = offers.filter((offer) => offer.is_owner || seesAll()).map((offer) =>
    row(link(`#/targets/${encodeURIComponent(offer.target_key)}`, offer.target_key),
      [`partition ${offer.partition}`, offer.is_owner && "you are an approver"]));
  const search = query.get("search");
  const byName = search && (named || entries.length === 0)
    && element("p", {}, link(`#/targets/${encodeURIComponent(search)}`, `Who has a target with the exact name ${search}?`));
  return screenOf("Who has access", seesAll() && csvButton(null), targetSearch("#/targets", query),
    rows(entries, search ? "No target has this text in its name." : "There is no target to show here."), more, byName);
}

/** A link cannot carry the token, so the page fetches the file and gives it to the browser. @param {string | null} target */
function csvButton(target) {
  return button(target ? "Download CSV" : "Download all as CSV", { id: "csv" }, async () => {
    try {
      const file = URL.createObjectURL(await (await call(withQuery("accesses", { target, format: "csv" }))).blob());
      link(file, "", { download: `accesses${target ? `-${target}` : ""}.csv` }).click();
      setTimeout(() => URL.revokeObjectURL(file), KEPT_MS);
    } catch (error) {
      fill("#done", problem(error));
    }
  });
}

/**
 * @param {string} target
 * @param {URLSearchParams} query
 */
export async function holdersView(target, query) {
  const [{ accesses, next_cursor }, { offers }] = await Promise.all([
    read("accesses", { target, limit: "100", cursor: query.get("cursor") }), readSeldom("offers", { target }),
  ]);
  const lines = accesses.map((access) => [
    [link(`#/request/${access.operation_id}`, access.subject_id), " ", accessState(access)], attributesInWords(access.attributes),
    time(access.since), accessEnd(access), mergeRequestLink(access.merge_request),
  ]);
  return screenOf(`Who has ${target}`, lines.length > 0 && csvButton(target),
    !seesAll() && !offers[0]?.is_owner && element("p", { class: "notice" },
      "You are not an approver of this target. The list has only your own access, and those that you requested."),
    lines.length > 0
      ? table(["Person", "Role", "Since", "End", "Merged by"], lines, `Accesses to ${target}`)
      : empty("Muster knows no access to this target."),
    nextPage("More persons", next_cursor && { cursor: next_cursor }),
    element("p", {}, link(withQuery("#/find", { target }), "Requests for this target")));
}
