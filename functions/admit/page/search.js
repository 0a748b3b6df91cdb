// Finding requests by a part of a name.

import { nextPage, withQuery } from "muster/address.js";
import { read } from "muster/api.js";
import { element, link, rows, screenOf } from "muster/elements.js";
import { field, searchForm, textInput } from "muster/forms.js";
import { me, seesAll } from "muster/header.js";
import { requestRow } from "muster/requests.js";
import { personLink } from "muster/titles.js";
import { REQUEST_STATES } from "muster/words.js";

/** @import { Request } from "muster/answers.js" */

/** One call searches only some thousand requests. The page continues until it has found this many, or has made this many calls. */
const FOUND_MIN = 20;
const READS_MAX = 5;
const PERSONS_MAX = 10;
const FILTERS = ["search", "subject", "target", "status", "break_glass", "cursor"];

/** @param {Record<string, string | null>} filter */
export async function findRequests(filter) {
  let { requests, next_cursor } = await read("requests", filter);
  for (let reads = 1; next_cursor && requests.length < FOUND_MIN && reads < READS_MAX; reads++) {
    const next = await read("requests", { ...filter, cursor: next_cursor });
    requests = [...requests, ...next.requests];
    next_cursor = next.next_cursor;
  }
  return { requests, next_cursor };
}

/**
 * The persons of these requests whose names contain the text.
 * @param {Request[]} requests
 * @param {string} text
 */
export function personsIn(requests, text) {
  const names = requests.filter((one) => one.action !== "change").map((one) => one.subject_id);
  return [...new Set(names)].filter((name) => name.toLowerCase().includes(text.toLowerCase())).sort();
}

/** @param {string | null} chosen */
function stateList(chosen) {
  const states = Object.entries(REQUEST_STATES).filter(([state]) => state !== "superseded");
  return element("select", { name: "status" }, element("option", { value: "" }, "any"),
    states.map(([value, [text]]) => element("option", value === chosen ? { value, selected: "" } : { value }, text)));
}

/** @param {URLSearchParams} query */
export async function findView(query) {
  const filter = Object.fromEntries(FILTERS.map((name) => [name, query.get(name)]));
  const { requests, next_cursor } = await findRequests({ ...filter, adopted: "false" });
  const kept = { subject: filter.subject, target: filter.target, break_glass: filter.break_glass };
  const limits = [kept.subject && `for ${kept.subject}`, kept.target && `for ${kept.target}`, kept.break_glass && "with break-glass"];
  const limit = limits.filter(Boolean).join(", ");
  const text = textInput("search", filter.search, { type: "search", maxlength: "128", placeholder: "A part of its name" });
  const persons = filter.search ? personsIn(requests, filter.search) : [];
  const none = next_cursor ? "No requests found among the newest ones." : "No requests found. You find only requests that you may see.";
  return screenOf(limit ? `Requests ${limit}` : "Find requests", limit && link("#/find", "All requests"),
    searchForm(withQuery("#/find", kept), "Search", field("Person, target or file", text), field("State", stateList(filter.status))),
    me.is_owner && !seesAll() && !filter.search && !limit
      && element("p", { class: "quiet" }, "These are your own requests. A search also finds those for the targets that you own."),
    persons.length > 0 && persons.length <= PERSONS_MAX
      && element("p", { class: "buttons" }, element("span", { class: "quiet" }, "Accesses and requests of"), persons.map(personLink)),
    rows(requests.map(requestRow), none), nextPage("Older requests", next_cursor && { cursor: next_cursor }));
}
