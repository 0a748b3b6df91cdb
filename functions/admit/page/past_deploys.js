// The view Deploys for an earlier time. It has no states and no buttons, because those belong to today.

import { post, readSeldom, Refusal } from "muster/api.js";
import { code } from "muster/changes.js";
import { element, empty, link, screenOf, table, time } from "muster/elements.js";
import { field, searchForm, textInput } from "muster/forms.js";
import { repositoryOf } from "muster/titles.js";
import { sentence, state } from "muster/words.js";

/** @import { OrderResult, PastRow } from "muster/answers.js" */

/** The answer of `deploys_at`. @typedef {OrderResult & {code?: string, partition?: string}} Branch */

/** The past does not change, and each read costs calls of the forge. */
const AGAIN_MS = 3_600_000;
/** More environments do not fit side by side. */
const COLUMNS_MAX = 6;

/** The present minute in the browser's time zone, as a field of the type `datetime-local` has it. */
export function localNow() {
  return new Date(Date.now() - new Date().getTimezoneOffset() * 60_000).toISOString().slice(0, 16);
}

/** Nothing if the caller may read no file of the branch. @param {string} target_key @param {Date} at */
async function readBranch(target_key, at) {
  /** @type {Branch[]} */
  const pages = [];
  for (let first_row = /** @type {number | null | undefined} */ (0); typeof first_row === "number";) {
    /** @type {Branch} */
    const page = await post("ops", { action: "deploys_at", target_key, time: at.toISOString(), first_row });
    if (page.code === "not_found") return [];
    if (page.outcome !== "done") throw new Refusal(409, sentence(page.reason ?? "Muster cannot read that time"));
    pages.push(page);
    first_row = page.next_row;
  }
  return [{ ...pages[0], rows: pages.flatMap((page) => page.rows ?? []), environments: pages.flatMap((page) => page.environments ?? []) }];
}

/** @param {string} id */
function commitCode(id) {
  return element("code", { title: id }, id.slice(0, 12));
}

/** @param {Branch} branch @param {Date} at */
function headInWords({ commit, records_since, unseen_move: move }, at) {
  const then = time(at.toISOString());
  if (!commit) {
    return element("p", { class: "notice" }, "Muster does not know what Git had on ", then, ". Its records begin later, on ",
      time(records_since ?? null), ".");
  }
  if (!move) return element("p", {}, "On ", then, ", the branch was at commit ", commitCode(commit), ".");
  return element("p", { class: "notice" }, "On ", then, ", the branch was probably at commit ", commitCode(commit),
    ", by the dates of its commits. Muster is not sure: it saw ", commitCode(move.from_commit), " on ", time(move.since, "medium"),
    ", and next ", commitCode(move.to_commit), " on ", time(move.until, "medium"), ".");
}

/** @param {PastRow} row @param {string | null} environment */
function cell({ values, differs }, environment) {
  const value = values.find((one) => one.environment === environment);
  if (!value) return null;
  const from = differs.find((one) => one.environment === environment)?.from;
  return element("div", { class: "cell", title: `${value.path} ${value.key}` }, value.value === null ? "not shown" : code(value.value),
    value.is_inherited && element("span", { class: "quiet" }, "inherited"), from && state(`differed from ${from}`, "run"));
}

/** @param {PastRow[]} all @param {(string | null)[]} columns */
function pastTable(all, columns) {
  const rows = all.filter(({ values }) => values.some(({ environment }) => columns.includes(environment)));
  if (rows.length === 0) return null;
  const lines = rows.map((row) =>
    [[row.service, " ", element("span", { class: "quiet" }, code(row.key))], ...columns.map((name) => cell(row, name))]);
  const heads = columns.map((name) => name ?? "Value");
  const made = table(["Service", ...heads], lines, `Earlier values: ${heads.join(", ")}`);
  made.classList.add("values");
  return made;
}

/** @param {Branch} branch @param {Date} at */
function branchPart(branch, at) {
  const { rows = [], environments = [], layout_problems = [] } = branch;
  const names = [...new Set([...environments].sort((a, b) => (a.rank ?? -1) - (b.rank ?? -1)).map(({ name }) => name))];
  const tables = [];
  for (let from = 0; from < names.length; from += COLUMNS_MAX) tables.push(pastTable(rows, names.slice(from, from + COLUMNS_MAX)));
  const plain = pastTable(rows, [null]);
  const repository = repositoryOf(branch);
  return element("div", {}, repository && element("h2", {}, repository), headInWords(branch, at),
    layout_problems.map((problem) => element("p", { class: "notice" }, problem)),
    tables, plain && tables.length > 0 && element("h2", {}, "Without an environment"), plain,
    branch.commit && rows.length === 0 && empty("Git had no version that you may read."));
}

/** @param {Date} at */
async function branchParts(at) {
  const { partitions } = await readSeldom("repositories", {});
  const targets = new Set(partitions.flatMap(({ folders, target_key }) => (folders.length > 0 && target_key ? [target_key] : [])));
  const branches = (await Promise.all([...targets].map((target) => readBranch(target, at)))).flat();
  return branches.length > 0 ? branches.map((branch) => branchPart(branch, at)) : empty("Muster knows no service that you may read.");
}

/** @param {URLSearchParams} query */
export async function pastDeploysView(query) {
  const typed = query.get("at");
  const at = new Date(typed ?? "");
  const input = textInput("at", typed, { type: "datetime-local", required: "", max: localNow() });
  const view = screenOf("Earlier deploys", link("#/deploys", "Now", { class: "button" }),
    searchForm("#/deploys?view=past", "Show", field("Time", input, "(in your time zone)")),
    Number.isNaN(at.getTime()) ? empty("Choose a time to see what Git had then.") : await branchParts(at));
  view.dataset.againMs = String(AGAIN_MS);
  return view;
}
