// The commits by which people have changed values without Muster.

import { read } from "muster/api.js";
import { ago, element, link, row } from "muster/elements.js";
import { pathsOf, titleOf } from "muster/titles.js";
import { historyAddress } from "muster/values.js";
import { counted, state } from "muster/words.js";

/** @import { HandCommit } from "muster/answers.js" */

/** The time that the lists of recent edits cover. */
export const RECENT_DAYS = 7;

/** One call reads only some thousand changed keys. The page makes this many calls to fill a list. */
const READS_MAX = 5;

/** With a `next_cursor`, older commits may match too. @param {Record<string, string | null>} query of `GET /values/commits` */
export async function findCommits(query) {
  let { commits, next_cursor } = await read("values/commits", query);
  for (let reads = 1; next_cursor && commits.length < Number(query.limit) && reads < READS_MAX; reads++) {
    const next = await read("values/commits", { ...query, limit: String(Number(query.limit) - commits.length), cursor: next_cursor });
    commits = [...commits, ...next.commits];
    next_cursor = next.next_cursor;
  }
  return { commits, next_cursor };
}

export function recentSince() {
  return new Date(Date.now() - RECENT_DAYS * 86_400_000).toISOString();
}

/** @param {HandCommit} found */
export function commitRow(found) {
  const { commit, by, at, values, value_count, target_key } = found;
  const change = { ...found, action: /** @type {const} */ ("change"), subject_id: commit };
  const id = element("code", { title: commit }, commit.slice(0, 8));
  return row(link(historyAddress({ path: values[0].path, target_key }), titleOf(change), pathsOf(change)), [
    ["found ", ago(at)], by ? ["commit ", id, ` by ${by}`] : ["an unknown commit up to ", id],
    value_count > values.length && counted(value_count, "key"),
  ], state("by hand", "none"));
}
