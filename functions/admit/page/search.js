// The view Activity: the newest requests, and one search for ids, values, files and persons.

import { nextPage, withQuery } from "muster/address.js";
import { read, Refusal } from "muster/api.js";
import { commitRow, findCommits, recentSince } from "muster/commits.js";
import { readValues, valueTables } from "muster/deploys.js";
import { element, link, panel, rows, screenOf } from "muster/elements.js";
import { field, searchForm, textInput } from "muster/forms.js";
import { editsWith } from "muster/hand_edits.js";
import { me, seesAll } from "muster/header.js";
import { atOneTime } from "muster/one_time.js";
import { inboxRow } from "muster/proposals.js";
import { batchTable, requestRow } from "muster/requests.js";
import { personLink } from "muster/titles.js";
import { REQUEST_STATES } from "muster/words.js";

/** @import { Reads } from "muster/answers.js" */

/** One call searches only some thousand requests. The page continues until it has found this many, or has made this many calls. */
const FOUND_MIN = 20;
const READS_MAX = 5;
const PERSONS_MAX = 10;
const VALUES_MAX = "10";
const FOUND_COMMITS_MAX = "20";
const RECENT_COMMITS_MAX = "3";
/** A search costs more than a list. */
const AGAIN_MS = 30_000;
/** A whole id in a line of a log, or a text that can be a part of an id. */
const ID = /[0-9a-f]{8}-[0-9a-f-]{27}|^[0-9a-f-]{4,36}$/;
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

/** The server refuses a text that it cannot search for, and a part of too many ids. @param {unknown} error */
function nullIfRefused(error) {
  if (error instanceof Refusal && error.status === 400) return null;
  throw error;
}

/** Each access has a request, also an adopted one. @param {string} search a part of the name */
export async function findPersons(search) {
  const found = await findRequests({ search, limit: "100" }).catch(nullIfRefused);
  const names = found?.requests.filter((one) => one.action !== "change").map((one) => one.subject_id);
  return [...new Set(names)].filter((name) => name.toLowerCase().includes(search.toLowerCase())).sort();
}

/** @param {string} search */
async function withId(search) {
  const id = search.toLowerCase().match(ID)?.[0];
  if (!id) return null;
  const [sent, asked] = await Promise.all([read("requests", { id }).catch(nullIfRefused), read("proposals", { id }).catch(nullIfRefused)]);
  const entries = [...(sent?.requests.map(requestRow) ?? []), ...(asked?.proposals.map(inboxRow) ?? [])];
  return entries.length > 0 && panel("With this id", null, rows(entries));
}

/** The batch that this commit has merged, among the newest ones. @param {string} search */
async function withCommit(search) {
  if (!/^[0-9a-f]{7,64}$/.test(search)) return {};
  /** @type {string | null} */
  let cursor = null;
  for (let reads = 0; reads === 0 || (cursor && reads < READS_MAX); reads++) {
    /** @type {Reads["batches"]} */
    const page = await read("batches", { limit: "100", cursor });
    const found = page.batches.filter((batch) => batch.merge_sha?.startsWith(search));
    if (found.length > 0) return { merged: panel("Merged by this commit", null, batchTable(found)) };
    cursor = page.next_cursor;
  }
  return { hasOlder: cursor !== null };
}

/** @param {Record<string, string>} query of `GET /values/commits` */
async function byHand(query) {
  const { commits, next_cursor } = await findCommits(query);
  const more = query.text
    ? next_cursor && link(withQuery("#/edits", { text: query.text, cursor: next_cursor }), "Search older commits")
    : link("#/edits", "All, also of accesses");
  return (commits.length > 0 || next_cursor) && panel("Commits by hand", more,
    rows(commits.map(commitRow), "None among the newest ones."));
}

/** A section for each other kind of thing that has the text. @param {string} search */
async function otherFinds(search) {
  const [ids, commit, commits, edits, persons, values, { proposals, next_cursor }] = await Promise.all([
    withId(search), withCommit(search), byHand({ text: search, limit: FOUND_COMMITS_MAX }), editsWith(search), findPersons(search),
    readValues([{ search, limit: VALUES_MAX }, { value: search, limit: VALUES_MAX }], 1).catch(nullIfRefused),
    read("proposals", { status: "OPEN", limit: "100" }),
  ]);
  const open = proposals.filter((one) =>
    [one.subject_id, one.target_key, one.requester, ...one.changes].join("\n").toLowerCase().includes(search.toLowerCase()));
  const sections = [
    ids, commit.merged, commits, edits,
    persons.length > 0 && panel("Persons", persons.length > PERSONS_MAX && link(withQuery("#/targets", { search }), "More persons"),
      element("div", { class: "choices" }, persons.slice(0, PERSONS_MAX).map(personLink))),
    values && values.found.length > 0 && panel("Values now", values.more && link("#/deploys", "All values"), valueTables(values)),
    (open.length > 0 || next_cursor) && panel("Waiting for approval", next_cursor && link("#/proposals", "All that wait"),
      rows(open.map(inboxRow), "None among the newest ones.")),
  ].filter(Boolean);
  if (sections.length > 0 || !commit.hasOlder) return sections;
  return [element("p", { class: "quiet" }, `For a merge commit, Muster has searched only the newest ${READS_MAX * 100} batches.`)];
}

/** @param {Record<string, string | null>} filter */
async function requestsFor({ search, ...filter }) {
  const withText = search && !filter.break_glass && await findRequests({ ...filter, text: search }).catch(nullIfRefused);
  return withText || findRequests({ ...filter, search });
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
  filter.search &&= filter.search.replace(/^\.\//, "");
  const search = query.size === 1 && filter.search;
  const [{ requests, next_cursor }, found] = await atOneTime(() => requestsFor({ ...filter, adopted: "false" }),
    (page) => (search ? page.requests : []), async () => (search ? otherFinds(search) : []));
  const recent = query.size === 0 && await byHand({ since: recentSince(), limit: RECENT_COMMITS_MAX });
  const others = recent ? [recent] : found;
  const kept = { subject: filter.subject, target: filter.target, break_glass: filter.break_glass };
  const limits = [kept.subject && `for ${kept.subject}`, kept.target && `for ${kept.target}`, kept.break_glass && "with break-glass"];
  const limit = limits.filter(Boolean).join(", ");
  const text = textInput("search", filter.search, { type: "search", maxlength: "128", placeholder: "Such as 4acf1b2e, v42 or ann@" });
  const none = next_cursor ? "No requests found among the newest ones." : "No requests found. You find only requests that you may see.";
  const list = rows(requests.map(requestRow), none);
  const view = screenOf(limit ? `Requests ${limit}` : "Activity", limit && link("#/find", "All requests"),
    searchForm(withQuery("#/find", kept), "Search", field("Id, value, file or person", text), field("State", stateList(filter.status))),
    me.is_owner && !seesAll() && !filter.search && !limit
      && element("p", { class: "quiet" }, "These are your own requests. A search also finds those for the targets that you own."),
    others, others.length > 0 ? (requests.length > 0 || next_cursor) && panel("Requests", null, list) : list,
    nextPage("Older requests", next_cursor && { cursor: next_cursor }));
  if (filter.search) view.dataset.againMs = String(AGAIN_MS);
  return view;
}
