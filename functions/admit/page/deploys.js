// The view Deploys: services as rows, environments as columns, and what needs attention.

import { nextPage, withQuery } from "muster/address.js";
import { read } from "muster/api.js";
import { applyInWords } from "muster/apply.js";
import { ATTENTION_MAX, pipelineNotices, readUnlanded, unlandedLines } from "muster/attention.js";
import { behindNotices } from "muster/behind.js";
import { code } from "muster/changes.js";
import { ago, command, element, empty, link, panel, screenOf, table } from "muster/elements.js";
import { field, searchForm, textInput } from "muster/forms.js";
import { atOneTime } from "muster/one_time.js";
import { pastDeploysView } from "muster/past_deploys.js";
import { promoteAllButtons, promoteButton } from "muster/promote.js";
import { quoted } from "muster/proposals.js";
import { releaseButton, rollbackButton } from "muster/rollback.js";
import { repositoryOf, withRepository } from "muster/titles.js";
import { historyAddress, historyView, shownValue, valueStates } from "muster/values.js";
import { state } from "muster/words.js";

/** @import { Environment, PresentValue, Request, ValueRow } from "muster/answers.js" */
/** @import { Wanted } from "muster/promote.js" */

/** One key of a service. A value without an environment has the name "". @typedef {ValueRow & {cells: Map<string, PresentValue>}} Row */
/** @typedef {{found: Row[], environments: Environment[]}} Values */

/** The view sorts and counts this many pages of 100 rows together. */
const READS_MAX = 10;
const AGAIN_FOR_100_ROWS_MS = 5_000;
/** More environments do not fit side by side. */
const COLUMNS_MAX = 6;

/** A person has removed the key or its file, and nothing is open for it. @param {PresentValue} value */
function isDeleted(value) {
  return value.value === "(none)" && !value.operation_id && value.waiting.length === 0 && troubleOf(value) === 0;
}

/**
 * The server reads a large repository in sections, so the parts of one row can be on different pages.
 * @param {Record<string, string | null>[]} queries of `GET /values`
 * @param {number} readsMax for each query
 */
export async function readValues(queries, readsMax) {
  /** @type {Map<string, Row>} */
  const found = new Map();
  /** @type {Map<string, Environment>} */
  const named = new Map();
  /** @type {Set<string>} */
  const problems = new Set();
  let more = null;
  for (const query of queries) {
    let { cursor } = query;
    for (let reads = 0; reads === 0 || (cursor && reads < readsMax); reads++) {
      const page = await read("values", { limit: "100", ...query, cursor });
      for (const row of page.rows) {
        const id = JSON.stringify([row.path, row.key, repositoryOf(row.values.find(Boolean))]);
        const cells = found.get(id)?.cells ?? new Map();
        row.values.forEach((value, at) => value && !isDeleted(value) && cells.set(row.folders[at] ?? "", value));
        const differs = [...(found.get(id)?.differs ?? []), ...(row.differs ?? [])];
        if (cells.size > 0) found.set(id, { ...row, cells, differs });
      }
      for (const one of page.environments ?? []) named.set(one.name, one);
      for (const sentence of page.layout_problems ?? []) problems.add(sentence);
      cursor = page.next_cursor;
    }
    more ??= cursor;
  }
  const environments = [...named.values()].sort((a, b) => (a.rank ?? -1) - (b.rank ?? -1) || a.name.localeCompare(b.name));
  return { found: [...found.values()], environments, more, problems: [...problems] };
}

/** @param {Row} row */
function nameOf(row) {
  return withRepository(row.service ?? row.path, row.values.find(Boolean));
}

/** @param {PresentValue} value */
function failsToApply({ apply }) {
  return apply?.status === "FAILED" || apply?.status === "NOT_CONFIRMED";
}

/** 2: something has failed. 1: the value is held. @param {PresentValue} value */
function troubleOf(value) {
  return failsToApply(value) || value.failed?.length ? 2 : Math.min(value.holds.length, 1);
}

/** @param {Row} row */
function worstOf(row) {
  return Math.max(...[...row.cells.values()].map(troubleOf));
}

/** Nothing if a change of the cell waits already. @param {Row} row @param {string} to @returns {Wanted | null} */
function promotionTo({ service, is_version, differs, cells }, to) {
  const from = differs?.find(({ environment }) => environment === to)?.from;
  const value = cells.get(to);
  if (!service || !is_version || !from || !value || value.waiting.length > 0) return null;
  return { target_key: value.target_key, from, to, services: [service] };
}

/** Whether a promotion would leave the service out, because it is held or was rolled back. @param {Row} row @param {Wanted} wanted */
function isStopped({ cells }, { from, to }) {
  const value = cells.get(to);
  return Boolean(value?.holds.length) || value?.rolled_back_from === cells.get(from)?.value;
}

/** @param {Row} row */
function promotionsOf(row) {
  const all = [...row.cells.keys()].flatMap((name) => promotionTo(row, name) ?? []);
  return all.map((wanted) => ({ wanted, isStopped: isStopped(row, wanted) }));
}

/** @param {Row} row @param {string} environment */
function cell(row, environment) {
  const value = row.cells.get(environment);
  if (!value) return null;
  const name = `${value.value ?? "not shown"}: history of ${withRepository(value.path, value)} ${value.key}`;
  const from = row.differs?.find((one) => one.environment === environment)?.from;
  const promotion = promotionTo(row, environment);
  return element("div", { class: `cell ${["", "is-wait", "is-bad"][troubleOf(value)]}` },
    element("a", { href: historyAddress(value), class: "present", "aria-label": name }, shownValue(value)),
    value.is_inherited && element("span", { class: "quiet", title: `from ${value.path}` }, "inherited"),
    value.by && element("span", { class: "quiet" }, ago(value.since)), valueStates(value),
    from && element("div", { class: "buttons" }, state(`differs from ${from}`, "run"), promotion && promoteButton(promotion)),
    value.holds.length > 0 && element("div", { class: "buttons" }, state("held", "wait"), releaseButton(value)));
}

/** The name of the service says enough for such a row. @param {Row} row @param {Row[]} all */
function isOnlyVersion(row, all) {
  return row.is_version && !all.some((other) => other !== row && other.is_version && other.service === row.service);
}

/** @param {Row[]} found @param {string[]} columns */
function valueTable(found, columns) {
  const lines = found.map((row) => {
    const key = !isOnlyVersion(row, found) && element("span", { class: "quiet" }, code(row.key));
    const title = [element("span", { title: `${row.path} ${row.key}` }, nameOf(row)), key && " ", key];
    return [title, ...columns.map((name) => cell(row, name))];
  });
  const heads = columns.map((name) => name || "Value");
  const made = table(["Service", ...heads], lines, `Values: ${heads.join(", ")}`);
  made.classList.add("values");
  return made;
}

/** The rows with environments, and then the plain list. Trouble comes first in each. @param {Values} values */
export function valueTables({ found, environments }) {
  const byName = new Intl.Collator("en", { numeric: true }).compare;
  const sorted = [...found].sort((a, b) => worstOf(b) - worstOf(a) || byName(nameOf(a), nameOf(b)));
  const names = environments.map(({ name }) => name).filter((name) => found.some((row) => row.cells.has(name)));
  const parts = [];
  for (let from = 0; from < names.length; from += COLUMNS_MAX) {
    const columns = names.slice(from, from + COLUMNS_MAX);
    parts.push(valueTable(sorted.filter((row) => columns.some((name) => row.cells.has(name))), columns));
  }
  const plain = sorted.filter((row) => row.cells.has(""));
  if (plain.length > 0) parts.push(parts[0] && element("h2", {}, "Without an environment"), valueTable(plain, [""]));
  return parts;
}

/** @param {{row: Row, environment: string, value: PresentValue}} trouble */
function attentionLine({ row, environment, value }) {
  const name = [nameOf(row), environment, !row.is_version && row.key].filter(Boolean).join(" · ");
  const failed = value.failed?.at(-1);
  const hold = value.holds.at(-1);
  const applied = value.apply && failsToApply(value) && applyInWords(value.apply);
  return element("li", {}, applied && applied.label, failed && state("failed", "bad"), hold && state("held", "wait"),
    element("strong", {}, link(historyAddress(value), name)), applied && [shownValue(value), applied.sentence],
    failed && element("div", { class: "quiet" }, link(`#/request/${failed.id}`, failed.value ?? "A change"),
      ` by ${failed.by} was not merged`, value.value && `, so ${value.value} stays`),
    hold && element("span", { class: "quiet" }, `by ${hold.holder}`, hold.reason && [" · ", quoted(hold.reason)]),
    applied && value.may_hold && rollbackButton(value), releaseButton(value));
}

/** @param {Row[]} found @param {Request[]} failed a key has no cell before its first value, so these may name more keys */
function troublesOf(found, failed) {
  const cells = found.flatMap((row) => [...row.cells].map(([environment, value]) => ({ row, environment, value })));
  const troubles = cells.filter(({ value }) => troubleOf(value) > 0).sort((a, b) => troubleOf(b.value) - troubleOf(a.value));
  const hasCell = (/** @type {Request} */ { operation_id, values = [], partition }) => cells.some(({ value }) => value.failed
    && (value.failed.some(({ id }) => id === operation_id)
      || (value.partition === partition && values.some(({ path, key }) => path === value.path && key === value.key))));
  return { troubles, others: failed.filter((one) => one.action === "change" && !hasCell(one)) };
}

/** @param {ReturnType<typeof troublesOf>} found @param {Request[]} rejected */
function attention({ troubles, others }, rejected) {
  const lines = [...troubles.slice(0, ATTENTION_MAX).map(attentionLine), ...unlandedLines(others, rejected)];
  const all = troubles.length > ATTENTION_MAX && link("#/deploys?only=trouble", `All ${troubles.length + others.length + rejected.length}`);
  return lines.length > 0 && panel("Needs attention", all, element("ul", { class: "box problems" }, lines));
}

/** @param {URLSearchParams} query */
async function servicesView(query) {
  const [search, cursor, only] = ["search", "cursor", "only"].map((name) => query.get(name));
  const [{ failed, rejected }, { found, environments, more, problems }] = await atOneTime(
    async () => (search ? { failed: [], rejected: [] } : readUnlanded()), (unlanded) => unlanded.failed,
    () => readValues([{ search, cursor }], READS_MAX));
  // This comes last, so that no notice is older than the values below it.
  const { behind, partitions } = await read("status");
  const trouble = troublesOf(found, failed);
  const troubleCount = trouble.troubles.length + trouble.others.length + rejected.length;
  const choices = [
    { name: null, text: "All", rows: found },
    { name: "trouble", text: "Needs attention", rows: found.filter((row) => worstOf(row) > 0), count: troubleCount },
    { name: "waiting", text: "A change waits", rows: found.filter((row) => [...row.cells.values()].some((one) => one.waiting.length > 0)) },
    { name: "different", text: "Production differs", rows: found.filter((row) => row.differs?.length) },
  ];
  const chosen = choices.find(({ name }) => name === only) ?? choices[0];
  const filters = choices.filter((one) => one === chosen || (one.count ?? one.rows.length) > 0).map((one) =>
    link(withQuery("#/deploys", { search, cursor, only: one.name }), `${one.text} (${one.count ?? one.rows.length})`,
      { "aria-current": String(one === chosen) }));
  const none = search || only
    ? empty("No service fits.")
    : empty("Muster knows no value that you may read. A deploy job sets one: ", command("muster set FILE KEY=VALUE --wait"));
  const text = textInput("search", search, { type: "search", maxlength: "128", placeholder: "Service, file or key" });
  const view = screenOf("Deploys", promoteAllButtons(chosen.rows.flatMap(promotionsOf)),
    element("p", { class: "lead" }, "The version of each service, as Git has it. ", link("#/deploys?view=past", "See an earlier time")),
    pipelineNotices(partitions), behindNotices(behind),
    problems.map((sentence) => element("p", { class: "notice" }, sentence)),
    (!only || only === "trouble") && attention(trouble, rejected),
    (found.length > 0 || search) && element("div", { class: "tools" }, element("div", { class: "choices" }, filters),
      searchForm("#/deploys", "Filter", field("Service, file or key", text))),
    more && element("p", { class: "notice" }, `This page and its numbers cover only ${found.length} keys. The filter reads all.`),
    chosen.rows.length > 0 ? valueTables({ found: chosen.rows, environments }) : none, nextPage("More values", more && { cursor: more }));
  view.dataset.againMs = String(AGAIN_FOR_100_ROWS_MS * Math.max(1, found.length / 100));
  return view;
}

/** @param {URLSearchParams} query */
export function deploysView(query) {
  if (query.get("view") === "past") return pastDeploysView(query);
  return query.get("path") ? historyView(query) : servicesView(query);
}
