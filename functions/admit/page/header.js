// The caller, and the header that shows the caller's name and the tabs.

import { shownView } from "muster/address.js";
import { signedInToken } from "muster/api.js";
import { element, link, linked } from "muster/elements.js";
import { button } from "muster/forms.js";
import { SETTINGS } from "muster/sign_in.js";
import { signOut } from "muster/tabs.js";
import { sentence } from "muster/words.js";

/** @import { Me } from "muster/answers.js" */
/** @import { Part } from "muster/elements.js" */

/**
 * `muster page` adds `invokes_functions` if it gives orders with AWS credentials.
 * @type {Omit<Me, "has_sign_in"> & {invokes_functions?: boolean}}
 */
export const SIGNED_OUT = {
  name: "", person: null, is_operator: false, is_reader: false, is_owner: false, warnings: [], waiting_for_me: 0,
  decisions_for_me: 0,
};
export let me = SIGNED_OUT;

/** The decisions and access reviews that wait for the caller. */
let inboxCount = "";

/** The kinds of addresses that belong to each tab. @type {Record<string, string[]>} */
const KINDS = {
  Queue: ["queue", "partition", "batch"],
  Deploys: ["deploys"],
  Access: ["accesses", "ask", "targets", "persons"],
  Inbox: ["inbox", "decisions", "proposals", "promotions", "reviews"],
  Activity: ["find", "requests", "request", "edits"],
};

/** @param {number} count @param {boolean} hasMore */
export function setInboxCount(count, hasMore) {
  inboxCount = count > 0 ? `${count}${hasMore ? "+" : ""}` : "";
}

/** @param {typeof SIGNED_OUT} caller */
export function setMe(caller) {
  me = caller;
}

/** @param {string | null} name @returns {boolean} */
export function isMe(name) {
  return [me.person ?? me.name, ...(me.other_names ?? [])].some((own) => own.normalize().toLowerCase() === name?.normalize().toLowerCase());
}

/** @param {string} approver a person, or `group:NAME` */
export function includesMe(approver) {
  return isMe(approver) || (me.groups ?? []).some((group) => approver === `group:${group}`);
}

export function seesAll() {
  return me.is_operator || me.is_reader;
}

/** The views of a tab that are of use to the caller. The tab opens the first one. @param {string} tab */
function viewsOf(tab) {
  /** @type {Record<string, [boolean, string, string][]>} */
  const views = {
    Access: [
      [me.is_owner || seesAll(), "targets", "Who has access"], [me.person !== null, "accesses", "My accesses"],
      [true, "ask", "Ask for access"],
    ],
    Activity: [[true, "find", "All requests"], [me.person !== null, "requests", "My requests"], [true, "edits", "Edits in Git"]],
  };
  return (views[tab] ?? [[true, KINDS[tab][0], tab]]).filter(([isShown]) => isShown).map(([, kind, name]) => ({ kind, name }));
}

/**
 * Replaces the content of a part of the page only if it differs, so that the keyboard's focus stays.
 * @param {string} selector
 * @param {...(Part | Part[])} parts
 */
export function fill(selector, ...parts) {
  const shown = document.querySelector(selector);
  const made = element("div", {}, ...parts);
  if (shown && shown.innerHTML !== made.innerHTML) shown.replaceChildren(...made.childNodes);
}

export function showHeader() {
  const { kind } = shownView();
  const tabs = me === SIGNED_OUT ? [] : Object.keys(KINDS);
  const current = tabs.find((tab) => KINDS[tab].includes(kind));
  const views = current ? viewsOf(current) : [];
  fill("#tabs", tabs.map((tab) => element("a", { href: `#/${viewsOf(tab)[0].kind}`, "aria-current": String(tab === current) },
    tab, tab === "Inbox" && inboxCount && [" ", element("span", { class: "count" }, inboxCount)])));
  fill("#views", views.length > 1 && views.map((one) => link(`#/${one.kind}`, one.name, { "aria-current": String(one.kind === kind) })));
  document.getElementById("search")?.toggleAttribute("hidden", me === SIGNED_OUT || kind === "find");
  fill("#account", me !== SIGNED_OUT && [
    element("span", {}, me.person ?? me.name, me.is_operator && element("span", { class: "quiet" }, " (operator)")),
    signedInToken() !== null && !SETTINGS.persons?.length && button("Sign out", {}, signOut),
  ]);
  fill("#warnings", me.warnings.map((warning) => element("p", { class: "notice" }, linked(sentence(warning)))));
}
