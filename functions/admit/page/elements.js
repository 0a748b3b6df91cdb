// Elements of the page. Text from people is set as text and never read as HTML.
"use strict";

/** @typedef {Node | string | number | null | undefined | false} Part */

/**
 * Makes an element; parts that are null or false are left out.
 * @param {string} name
 * @param {Record<string, string>} attributes
 * @param {...(Part | Part[])} parts
 * @returns {HTMLElement}
 */
function element(name, attributes, ...parts) {
  const made = document.createElement(name);
  for (const [key, value] of Object.entries(attributes)) made.setAttribute(key, value);
  for (const part of parts.flat()) {
    if (part !== null && part !== undefined && part !== false) made.append(typeof part === "number" ? String(part) : part);
  }
  return made;
}

/**
 * A link to another site, only where its address is one of the web.
 * @param {string | null | undefined} address
 * @param {string} text
 * @returns {Node}
 */
function outside(address, text) {
  const isWeb = /^https?:\/\//i.test(address ?? "");
  return isWeb ? element("a", { href: String(address), rel: "noreferrer" }, text) : document.createTextNode(text);
}

/**
 * The merge request of a batch as a link.
 * @param {{iid: string, url: string | null} | null} mergeRequest
 * @returns {Node | null}
 */
function mergeRequestLink(mergeRequest) {
  const { noun, sign } = forgeWords(mergeRequest);
  return mergeRequest && outside(mergeRequest.url, `${noun} ${sign}${mergeRequest.iid}`);
}

/**
 * Seconds in words: the two largest units.
 * @param {number | null} seconds
 * @returns {string}
 */
function duration(seconds) {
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
 * @returns {HTMLElement | null}
 */
function time(moment) {
  if (!moment) return null;
  return element("time", { datetime: moment, title: moment }, new Date(moment).toLocaleString());
}

/**
 * Seconds between two moments; `null` where one is missing.
 * @param {string | null} from
 * @param {string | null} to
 * @returns {number | null}
 */
function between(from, to) {
  return from && to ? (Date.parse(to) - Date.parse(from)) / 1000 : null;
}

/**
 * @param {string[]} heads
 * @param {(Part | Part[])[][]} rows
 * @param {string} caption what the table shows, for screen readers
 * @returns {HTMLElement}
 */
function table(heads, rows, caption) {
  const head = element("tr", {}, heads.map((text) => element("th", { scope: "col" }, text)));
  const body = rows.map((row) => element("tr", {}, row.map((cell) => element("td", {}, cell))));
  const whole = element("table", { "aria-label": caption }, element("thead", {}, head), element("tbody", {}, body));
  return element("div", { class: "wide", tabindex: "0", role: "region", "aria-label": caption }, whole);
}

/**
 * @param {[string, Part | Part[]][]} facts those without a value are left out
 * @returns {HTMLElement}
 */
function factList(facts) {
  const told = facts.filter(([, value]) => value !== null && value !== undefined && value !== "" && value !== false);
  return element("dl", {}, told.flatMap(([name, value]) => [element("dt", {}, name), element("dd", {}, value)]));
}
