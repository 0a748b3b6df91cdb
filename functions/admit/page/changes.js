// What a change does in the repository: files, keys and values.

import { ago, element, escaped, factList, HIDDEN } from "muster/elements.js";

/** @import { Change, ChangedValue, EntryEdit as Edit, InheritedValue } from "muster/answers.js" */

/** The members of an edit that an approver reads first. The others follow under their own names. @type {Record<string, string>} */
const EDIT_WORDS = { set: "Value", unset: "Delete", add: "Add", remove: "Remove", was: "Only if", create: "Create" };
/** @type {Record<string, string>} */
const SWITCH_WORDS = { unset: "the key", create: "what is missing" };

/** @param {string[]} lines @returns {HTMLElement | null} */
export function changeList(lines) {
  return lines.length > 0 ? element("ul", { class: "changes" }, lines.map((line) => element("li", {}, line))) : null;
}

/** @param {string} text */
export function code(text) {
  return element("code", { class: "value" }, escaped(text, HIDDEN));
}

/** @param {string | null} own @param {InheritedValue | undefined} inherited */
function sideOf(own, inherited) {
  if (!inherited) return own === null ? [] : [code(own)];
  return [code(inherited.value), element("span", { class: "quiet", title: `from ${inherited.path}` }, " (inherited)")];
}

/** `v41 → v42` @param {Pick<ChangedValue, "old" | "new" | "old_inherited" | "new_inherited">} value */
export function arrow({ old, new: wanted, old_inherited, new_inherited }) {
  if (wanted === null) return element("span", {}, "not shown");
  if (old === wanted) return element("span", {}, "stays ", code(wanted));
  const before = sideOf(old, old_inherited);
  return element("span", {}, before, before.length > 0 && " ", "→ ", sideOf(wanted, new_inherited));
}

/** Each key with its old and new value, and the age of the old one. @param {ChangedValue[]} values */
export function valueList(values) {
  return element("ul", { class: "value-list" }, values.map((value) => element("li", {},
    element("div", { class: "quiet" }, escaped(`${value.path} ${value.key}`, HIDDEN)), element("strong", {}, arrow(value)),
    value.old_since && !value.old_inherited
      && element("div", { class: "quiet" }, code(String(value.old)), " was merged ", ago(value.old_since), "."))));
}

/** @param {Edit["at"]} steps @returns {string} such as `containers[name=shop].image` */
function keyOf(steps = []) {
  const item = (/** @type {object} */ step) => Object.entries(step).map(([name, value]) => `${name}=${valueOf(value)}`).join(", ");
  const name = (/** @type {string} */ step) => (/^[^.[\] "]+$/.test(step) ? step : JSON.stringify(step));
  return steps.map((step) => (typeof step === "string" ? `.${name(step)}` : `[${item(step)}]`)).join("").replace(/^\./, "");
}

/** A text has quotes if it could be taken for a number, a truth value or a list. @param {unknown} value */
function valueOf(value) {
  const isPlain = typeof value === "string" && /^\p{L}\S*$/u.test(value) && !["true", "false", "null"].includes(value);
  return isPlain ? value : JSON.stringify(value, null, 2);
}

/** An approver sees every member of the edit. @param {Edit} edit */
function editFacts({ path, at, ...others }) {
  /** @type {[string, string | HTMLElement][]} */
  const facts = Object.entries(others).map(([name, value]) =>
    [EDIT_WORDS[name] ?? name, (value === true && SWITCH_WORDS[name]) || code(valueOf(value))]);
  const key = Boolean(at?.length) && code(keyOf(at));
  return element("div", { class: "side after" }, factList([["File", escaped(path, HIDDEN)], ["Key", key], ...facts]));
}

/**
 * The whole change of a proposal.
 * @param {Change} change
 * @param {string[]} lines the server's description
 */
export function wholeChange({ edits = [], files = [] }, lines) {
  const block = (/** @type {string} */ title, /** @type {string | null} */ text) =>
    element("figure", {}, element("figcaption", {}, title), text !== null && element("pre", {}, escaped(text, HIDDEN)));
  // A browser reads the number 1.10 as 1.1. The server's description has it as it will be written.
  const hasOnlyTexts = edits.every((edit) => typeof edit.set === "string");
  return [
    ...edits.map(editFacts),
    ...files.map((file) =>
      (typeof file.content === "string" ? block(`New content of ${file.path}`, file.content) : block(`Deletes ${file.path}`, null))),
    !hasOnlyTexts && changeList(lines),
  ];
}
