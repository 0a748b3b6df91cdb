// The view "Edits in Git": the values that people have changed by hand. From the audit log also edited accesses, and moved files.

import { nextPage } from "muster/address.js";
import { post, Refusal } from "muster/api.js";
import { commitRow, findCommits, RECENT_DAYS, recentSince } from "muster/commits.js";
import { ago, command, element, empty, panel, row, rows, screenOf } from "muster/elements.js";
import { seesAll } from "muster/header.js";
import { personLink, targetLink } from "muster/titles.js";
import { sentence, state } from "muster/words.js";

/** @typedef {{action: string, at: string, reason: string | null, subject_id: string | null, target_key: string | null}} AuditRecord */

const READS_MAX = 5;
const SHOWN_MAX = 200;
const AGAIN_MS = 30_000;
const TITLE = `Accesses and moved files, in ${RECENT_DAYS} days`;
/** What Muster has found on a branch. The other records of `muster:branch` are its own reactions. @type {Record<string, string>} */
const KINDS = { recover: "edited by hand", rename_target: "renamed", file_moved: "moved" };

/** The log begins with its oldest record. @param {Record<string, string>} filter */
async function readLog(filter) {
  const since = recentSince();
  /** @type {AuditRecord[]} */
  const records = [];
  /** @type {string | undefined} */
  let after;
  for (let reads = 0; reads === 0 || (after && reads < READS_MAX); reads++) {
    /** @type {{outcome: string, reason?: string, records?: AuditRecord[], next_after?: string | null}} */
    const page = await post("ops", { action: "log", ...filter, since, after, limit: 1_000 });
    if (page.outcome !== "done") throw new Refusal(409, sentence(page.reason ?? "Muster cannot read the log"));
    records.push(...(page.records ?? []));
    after = page.next_after ?? undefined;
  }
  return { records, isComplete: !after };
}

/** @param {AuditRecord} record */
function editRow({ action, at, reason, subject_id, target_key }) {
  const label = state(KINDS[action], "none");
  if (!subject_id || !target_key) return row(reason, [ago(at)], label);
  return row([personLink(subject_id), " in ", targetLink(target_key)], [reason, ago(at)], label);
}

async function readEdits() {
  const logs = await Promise.all([readLog({ by_actor: "muster:branch" }), readLog({ of_action: "file_moved" })]);
  const records = logs.flatMap((log) => log.records).filter(({ action }) => action in KINDS).sort((a, b) => b.at.localeCompare(a.at));
  return { records, hasAll: logs.every((log) => log.isComplete) };
}

/** For the search of Activity. The reason of a record has the beginning of its commit. @param {string} search */
export async function editsWith(search) {
  if (!seesAll()) return null;
  const text = /^[0-9a-f]{9,64}$/.test(search) ? search.slice(0, 8) : search.toLowerCase();
  const { records } = await readEdits();
  const found = records.filter((one) => [one.subject_id, one.target_key, one.reason].join("\n").toLowerCase().includes(text));
  return found.length > 0 && panel(TITLE, null, rows(found.slice(0, SHOWN_MAX).map(editRow)));
}

async function accessEdits() {
  if (!seesAll()) return [empty("You may not see these edits. Only readers and operators may.")];
  const { records, hasAll } = await readEdits();
  const isComplete = records.length <= SHOWN_MAX && hasAll;

  return [
    !isComplete && element("p", { class: "notice" }, "There are too many to show. ", command("muster log"), " lists all."),
    rows(records.slice(0, SHOWN_MAX).map(editRow), "Muster has found none."),
    element("p", { class: "quiet" }, "A file with a syntax error hides its edits. ", command("muster drift"), " names such files."),
  ];
}

/** @param {URLSearchParams} query */
export async function handEditsView(query) {
  const text = query.get("text");
  const [{ commits, next_cursor }, accesses] = await Promise.all([
    findCommits({ text, limit: "20", cursor: query.get("cursor") }), !text && accessEdits(),
  ]);
  const none = next_cursor || query.has("cursor") ? "None on this page." : "Muster has found none in the files that you may read.";
  const view = screenOf("Edits in Git", null, element("p", { class: "lead" }, "What people have changed without Muster."),
    panel(text ? `Commits that match ${text}` : "Versions and other values", null, rows(commits.map(commitRow), none),
      nextPage("Older commits", next_cursor && { cursor: next_cursor })),
    accesses && panel(TITLE, null, accesses));
  view.dataset.againMs = String(AGAIN_MS);
  return view;
}
