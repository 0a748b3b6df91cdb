// The state of one value, and the history of a file.

import { nextPage, withQuery } from "muster/address.js";
import { read } from "muster/api.js";
import { applyInWords } from "muster/apply.js";
import { arrow, code } from "muster/changes.js";
import { ago, element, link, linked, panel, row, rows, screenOf } from "muster/elements.js";
import { holdButton, releaseButton, returnButton, rollbackButton } from "muster/rollback.js";
import { isNoTarget, withRepository } from "muster/titles.js";
import { state } from "muster/words.js";

/** @import { HistoryEntry, Hold, PresentValue, WaitingValue } from "muster/answers.js" */

/** @param {{path: string, key?: string, target_key?: string | null}} value without a key: its whole file */
export function historyAddress({ path, key, target_key }) {
  return withQuery("#/deploys", { path, key, target: target_key === "default" ? null : target_key });
}

/** A hold that has not merged may have no history yet, so the link leads to its request. @param {Hold} hold */
export function holdLink(hold) {
  const place = hold.keys.length > 0 ? `${hold.keys.join(", ")} in ${hold.path}` : hold.path;
  return link(`#/request/${hold.operation_id}`, withRepository(hold.name ?? place, hold), { title: place });
}

/** @param {string} id */
function shortCommit(id) {
  return element("code", { title: id }, id.slice(0, 8));
}

/** @param {WaitingValue} one @param {HTMLElement} label */
function changeLine(one, label) {
  const address = `#/${one.is_proposal ? "proposals" : "request"}/${one.id}`;
  return element("div", { class: "quiet" }, "→ ", element("a", { href: address }, one.value === null ? "a change" : code(one.value)), " ",
    label, element("span", { class: "by" }, ` sent by ${one.by}`));
}

/** @param {PresentValue} value */
function holdLine(value) {
  const hold = value.holds.at(-1);
  return hold
    && element("div", { class: "quiet" }, state("held", "wait"), ` by ${hold.holder}`, hold.reason && [": ", linked(hold.reason)]);
}

/** Whether it is applied, and the changes that have failed or wait. @param {PresentValue} value */
export function valueStates({ apply, failed = [], waiting }) {
  return [
    apply && applyInWords(apply).label, ...failed.map((one) => changeLine(one, state("failed", "bad"))),
    ...waiting.map((one) => changeLine(one, state(one.is_proposal ? "needs approval" : "waits", "none"))),
  ];
}

/** Its age, its author, who holds it, and what waits. @param {PresentValue} value */
function valueDetails(value) {
  return [
    element("div", { class: "quiet" }, value.by ? [ago(value.since), ` by ${value.by}`] : ["found on the branch ", ago(value.since)],
      value.commit && [" in commit ", shortCommit(value.commit)], !isNoTarget(value.target_key) && ` (${value.target_key})`),
    holdLine(value), ...valueStates(value),
  ];
}

/** @param {PresentValue} value */
export function shownValue(value) {
  return value.value === null ? "not shown" : code(value.value);
}

/** @param {PresentValue} value @param {HistoryEntry[]} changes */
function presentRow(value, changes) {
  const last = changes.find(({ key, operation_id }) => key === value.key && operation_id === value.operation_id);
  const undoesHold = value.holds.length > 0 && last && value.rolled_back_from !== undefined && !last.is_rollback;
  const mayAct = value.may_hold && value.key !== "";
  return element("li", {},
    element("div", {}, value.key && [element("a", { href: historyAddress(value) }, code(value.key)), " "],
      element("span", { class: "present" }, shownValue(value)), valueDetails(value)),
    element("div", { class: "buttons" }, releaseButton(value), mayAct && rollbackButton(value, undoesHold),
      mayAct && value.holds.length === 0 && value.value !== null && holdButton(value)));
}

/** @param {HistoryEntry} entry @param {PresentValue[]} present @param {HistoryEntry[]} changes */
function historyRow(entry, present, changes) {
  const value = present.find(({ key }) => key === entry.key);
  const isFirst = !entry.operation_id && entry.new !== null && entry.old === entry.new;
  const title = [present.length > 1 && `${entry.key} `, isFirst ? code(String(entry.new)) : arrow(entry)];
  const own = changes.filter(({ key }) => key === entry.key);
  const next = own[own.indexOf(entry) - 1];
  const isOther = entry.new === null ? Boolean(next && entry.merge_sha) : entry.new !== value?.value;
  const wasRolledBack = Boolean(next?.is_rollback);
  const back = value?.may_hold && value.key !== "" && isOther && returnButton(value, entry, wasRolledBack);
  if (!entry.operation_id) {
    const commit = entry.merge_sha && ["commit ", shortCommit(entry.merge_sha)];
    return row(title, [isFirst ? "read from Git" : `by ${entry.by ?? "another commit"}`, commit, ["found ", ago(entry.at)]], back);
  }
  return row(element("a", { href: `#/request/${entry.operation_id}` }, title), [
    ago(entry.at), `by ${entry.by}`, entry.sequence !== null && `build ${entry.sequence}`,
    entry.merge_sha && shortCommit(entry.merge_sha), linked(entry.reason),
  ], entry.apply && applyInWords(entry.apply).label,
  entry.is_hold && state(entry.is_rollback ? "rollback" : "with a hold", "none"), back);
}

/** @param {URLSearchParams} query */
export async function historyView(query) {
  const path = query.get("path");
  const key = query.get("key");
  const target = query.get("target");
  const { present, changes, next_cursor } = await read("values/history", { path, key, target, cursor: query.get("cursor") });
  return screenOf(withRepository(String(path), present[0]),
    key && link(historyAddress({ path: String(path), target_key: target }), "All keys of the file"),
    panel("Now", null, rows(present.map((value) => presentRow(value, changes)))),
    panel("History", null, rows(changes.map((entry) => historyRow(entry, present, changes)), "There are no older changes.")),
    nextPage("Older changes", next_cursor && { cursor: next_cursor }));
}
