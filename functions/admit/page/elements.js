// Elements of the page. Text from people is set as text and never read as HTML.

/** @typedef {Node | string | number | null | undefined | false} Part */

/**
 * Makes an element; parts that are null or false are left out.
 * @param {string} name
 * @param {Record<string, string>} attributes
 * @param {...(Part | Part[])} parts
 * @returns {HTMLElement}
 */
export function element(name, attributes, ...parts) {
  const made = document.createElement(name);
  for (const [key, value] of Object.entries(attributes)) made.setAttribute(key, value);
  for (const part of parts.flat()) {
    if (part === null || part === undefined || part === false) continue;
    if (part instanceof Node) {
      made.append(part);
    } else {
      const text = escaped(String(part), REORDERING);
      made.append(ONLY_TEXT.includes(name) ? text : withWholeNames(text));
    }
  }
  return made;
}

/** So many characters fit a line on a telephone. */
const SHORT_NAME = 24;
const ONLY_TEXT = ["option", "pre", "code", "button"];
/** Marks an address, a path, or a name with a hyphen. A browser may break a line inside such a word. */
const IN_NAME = /\S[@/-]\S/;

/** A line breaks inside a name only if the name is longer than a line. @param {string} text @returns {Node | string} */
function withWholeNames(text) {
  if (!IN_NAME.test(text)) return text;
  const whole = document.createElement("span");
  whole.append(...text.split(/(\s+)/).map((word) => (IN_NAME.test(word) ? wholeName(word) : word)));
  return whole;
}

/** A name that is longer than a line breaks behind a slash or before its domain. @param {string} word */
function wholeName(word) {
  const name = document.createElement("span");
  name.className = "name";
  const [first, ...others] = word.length > SHORT_NAME ? word.split(/(?<=\/)(?!\/)|(?=@)/) : [word];
  name.append(first, ...others.flatMap((part) => [document.createElement("wbr"), part]));
  return name;
}

/** Characters that change the order in which a text is shown. With them, an approver would read another text than Muster writes. */
const REORDERING = /[\u202a-\u202e\u2066-\u2069]/g;
/** All characters without a shape, except line breaks and tabs. */
export const HIDDEN = /[^\P{C}\n\r\t]|[\u2028\u2029]/gu;

/** @param {string} text @param {RegExp} characters */
export function escaped(text, characters) {
  return text.replace(characters, (one) => `\\u{${one.codePointAt(0)?.toString(16)}}`);
}

/**
 * A link to another site, only where its address is one of the web.
 * @param {string | null | undefined} address
 * @param {string} text
 * @returns {Node}
 */
export function outside(address, text) {
  const isWeb = /^https?:\/\//i.test(address ?? "");
  return isWeb ? element("a", { href: String(address), rel: "noreferrer" }, text) : document.createTextNode(text);
}

/**
 * A link to a view of this page.
 * @param {string} address
 * @param {string} text
 * @param {Record<string, string>} [attributes]
 */
export function link(address, text, attributes = {}) {
  return element("a", { href: address, ...attributes }, text);
}

/**
 * Text in which each web address is a link that shows the whole address.
 * @param {string | null | undefined} text
 * @returns {HTMLElement | null}
 */
export function linked(text) {
  if (!text) return null;
  const parts = text.split(/(https?:\/\/[!#-;=?-~]*[\w/#=-])/);
  return element("span", { class: "text" }, parts.map((part, at) => (at % 2 === 1 && !part.includes("@") ? outside(part, part) : part)));
}

/**
 * Seconds in words: the two largest units.
 * @param {number | null} seconds
 * @returns {string}
 */
export function duration(seconds) {
  if (seconds === null) return "";
  const whole = Math.max(0, Math.round(seconds));
  if (whole < 60) return `${whole} s`;
  if (whole < 3600) return `${Math.floor(whole / 60)} min ${whole % 60} s`;
  if (whole < 86400) return `${Math.floor(whole / 3600)} h ${Math.floor((whole % 3600) / 60)} min`;
  return `${Math.floor(whole / 86400)} d ${Math.floor((whole % 86400) / 3600)} h`;
}

/**
 * A moment in the reader's own zone; the exact one is its title.
 * @param {string | null} moment RFC 3339
 * @param {"short" | "medium"} [timeStyle] `short` has no seconds
 * @returns {HTMLElement | null}
 */
export function time(moment, timeStyle = "short") {
  if (!moment) return null;
  return element("time", { datetime: moment, title: moment },
    new Date(moment).toLocaleString(undefined, { dateStyle: "medium", timeStyle }));
}

/**
 * A moment as its distance from now, such as "in 8 hours". The date is its title.
 * @param {string} moment RFC 3339
 * @returns {HTMLElement}
 */
export function ago(moment) {
  const seconds = (Date.parse(moment) - Date.now()) / 1000;
  /** @type {[number, Intl.RelativeTimeFormatUnit][]} */
  const units = [[86400, "day"], [3600, "hour"], [60, "minute"]];
  const [size, unit] = units.find(([one]) => Math.abs(seconds) >= 1.5 * one) ?? [60, "minute"];
  const near = seconds > 30 ? "in a minute" : "just now";
  const text = Math.abs(seconds) < 60 ? near : new Intl.RelativeTimeFormat("en").format(Math.round(seconds / size), unit);
  return element("time", { datetime: moment, title: new Date(moment).toLocaleString() }, text);
}

/**
 * Seconds between two moments; `null` where one is missing.
 * @param {string | null} from
 * @param {string | null} to
 * @returns {number | null}
 */
export function between(from, to) {
  return from && to ? (Date.parse(to) - Date.parse(from)) / 1000 : null;
}

/**
 * On a narrow screen, each row becomes a list of its cells with their heads.
 * @param {string[]} heads
 * @param {(Part | Part[])[][]} rows
 * @param {string} caption what the table shows, for screen readers
 * @returns {HTMLElement}
 */
export function table(heads, rows, caption) {
  const head = element("tr", {}, heads.map((text) => element("th", { scope: "col" }, text)));
  const body = rows.map((row) => element("tr", {}, row.map((cell, at) => element("td", { "data-head": heads[at] ?? "" }, cell))));
  return element("div", { class: "box" },
    element("table", { "aria-label": caption }, element("thead", {}, head), element("tbody", {}, body)));
}

/**
 * @param {[string, Part | Part[]][]} facts those without a value are left out
 * @returns {HTMLElement}
 */
export function factList(facts) {
  const told = facts.filter(([, value]) => value !== null && value !== undefined && value !== "" && value !== false);
  return element("dl", {}, told.flatMap(([name, value]) => [element("dt", {}, name), element("dd", {}, value)]));
}

/** @param {...(Part | Part[])} parts what a list says if it has no entries */
export function empty(...parts) {
  return element("p", { class: "empty" }, ...parts);
}

/** A command for a terminal. A line breaks only before an option. @param {string} text */
export function command(text) {
  return element("code", {}, text.split(/ (?=--)/).flatMap((part, at) => [at > 0 && " ", element("span", { class: "unbroken" }, part)]));
}

/**
 * One entry of a list.
 * @param {Part | Part[]} title
 * @param {(Part | Part[])[]} details those without a value are left out
 * @param {...(Part | Part[])} ends its state and its buttons
 */
export function row(title, details, ...ends) {
  const told = details.filter(Boolean).flatMap((detail, at) => [at > 0 && " · ", detail].flat());
  return element("li", {}, element("div", {}, element("strong", {}, title), element("div", { class: "quiet" }, told)),
    element("div", { class: "buttons" }, ...ends));
}

/**
 * @param {HTMLElement[]} entries made by `row`
 * @param {...(Part | Part[])} otherwise
 */
export function rows(entries, ...otherwise) {
  return entries.length > 0 ? element("ul", { class: "box rows" }, entries) : empty(...otherwise);
}

/**
 * A part of a view with its own heading.
 * @param {string} title
 * @param {Part} more a link beside the heading
 * @param {...(Part | Part[])} parts
 */
export function panel(title, more, ...parts) {
  return element("section", { "aria-label": title }, element("div", { class: "heading" }, element("h2", {}, title), more), ...parts);
}

/**
 * A whole view.
 * @param {Part | Part[]} title
 * @param {Part | Part[]} buttons beside the heading
 * @param {...(Part | Part[])} parts
 */
export function screenOf(title, buttons, ...parts) {
  return element("section", {},
    element("div", { class: "heading" }, element("h1", {}, title), element("div", { class: "buttons" }, buttons)), ...parts);
}
