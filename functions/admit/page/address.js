// The address of the view, and the way to another one.

import { element, link } from "muster/elements.js";

/** @import { Notice } from "muster/notices.js" */

/** What the next view says about the user's last action. @type {Notice | null} */
let nextNotice = null;

/** The parts of the address `#/KIND/ID?QUERY`. */
export function shownView() {
  const [path = "", query = ""] = location.hash.replace(/^#\/?/, "").split("?");
  const [kind = "", id = ""] = path.split("/");
  return { path, kind, id, query: new URLSearchParams(query) };
}

/**
 * Opens a view, or reads the present one again.
 * @param {string} address
 * @param {Notice | null} [notice] what the user's action has done
 */
export function go(address, notice = null) {
  nextNotice = notice;
  if (address === location.hash) dispatchEvent(new Event("hashchange"));
  else location.hash = address;
}

/** Returns the notice that `go` got, once. */
export function takeNotice() {
  const notice = nextNotice;
  nextNotice = null;
  return notice;
}

/**
 * @param {string} path
 * @param {Record<string, string | null | undefined>} query empty values are left out
 * @returns {string}
 */
export function withQuery(path, query) {
  const wanted = Object.entries(query).flatMap(([name, value]) => (value ? [[name, value]] : []));
  return path + (wanted.length > 0 ? `?${new URLSearchParams(wanted)}` : "");
}

/**
 * The link to the next page of the present view; nothing on the last page.
 * @param {string} text
 * @param {Record<string, string | null> | false | null | ""} cursors
 */
export function nextPage(text, cursors) {
  const { path, query } = shownView();
  if (!cursors) return null;
  return element("p", {}, link(withQuery(`#/${path}`, { ...Object.fromEntries(query), ...cursors }), text));
}
