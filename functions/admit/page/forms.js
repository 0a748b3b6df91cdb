// Fields, forms and dialogs.

import { go, withQuery } from "muster/address.js";
import { Refusal, ROOT } from "muster/api.js";
import { element, linked } from "muster/elements.js";
import { failed, tell } from "muster/notices.js";
import { sessionKey } from "muster/session.js";

/** @import { Part } from "muster/elements.js" */
/** @import { Notice } from "muster/notices.js" */

/**
 * @param {string} name
 * @param {HTMLElement} control
 * @param {string | false} [hint]
 */
export function field(name, control, hint) {
  return element("label", {}, element("span", {}, name, hint && element("small", {}, ` ${hint}`)), control);
}

/**
 * @param {string} name
 * @param {string | null} value
 * @param {Record<string, string>} [attributes]
 */
export function textInput(name, value, attributes = {}) {
  const all = { name, value: value ?? "", autocomplete: "off", autocapitalize: "none", spellcheck: "false", ...attributes };
  return /** @type {HTMLInputElement} */ (element("input", all));
}

/** @param {string} name */
export function selectInput(name) {
  return /** @type {HTMLSelectElement} */ (element("select", { name }));
}

/**
 * Gives a list new options. The choice stays if it is still there.
 * @param {HTMLSelectElement} select
 * @param {[string, string][]} options value and text
 * @param {string} otherwise
 */
export function offerOptions(select, options, otherwise) {
  if (options.map(([value]) => value).join("\n") === [...select.options].map((option) => option.value).join("\n")) return;
  const chosen = select.options.length > 0 && options.some(([value]) => value === select.value) ? select.value : otherwise;
  if (chosen !== select.value) delete select.dataset.chosen;
  select.replaceChildren(...options.map(([value, text]) =>
    element("option", value === chosen ? { value, selected: "" } : { value }, text)));
}

/** @param {string} name */
export function commentInput(name) {
  return /** @type {HTMLTextAreaElement} */ (element("textarea", { name, rows: "3", maxlength: "1000" }));
}

/**
 * @param {string} text
 * @param {Record<string, string>} attributes
 * @param {() => void} pressed
 */
export function button(text, attributes, pressed) {
  const made = element("button", { type: "button", ...attributes }, text);
  made.addEventListener("click", pressed);
  return made;
}

/**
 * A form that opens a view, with its fields added to the query.
 * @param {string} address
 * @param {string} verb
 * @param {...HTMLElement} fields
 */
export function searchForm(address, verb, ...fields) {
  const form = /** @type {HTMLFormElement} */ (element("form", { class: "search", role: "search" }, fields, element("button", {}, verb)));
  form.addEventListener("submit", (event) => {
    event.preventDefault();
    const [path, kept] = address.split("?");
    const typed = [...new FormData(form)].map(([name, value]) => [name, String(value).trim()]);
    go(withQuery(path, Object.fromEntries([...new URLSearchParams(kept), ...typed])));
  });
  return form;
}

/**
 * A form that writes. It shows a refusal above its buttons, and keeps what the user typed.
 * @param {Part[]} fields
 * @param {HTMLElement[]} buttons
 * @param {(pressed: string) => Promise<void>} send gets the value of the button
 */
export function writingForm(fields, buttons, send) {
  const refused = element("div", { role: "alert" });
  const form = /** @type {HTMLFormElement} */ (element("form", { class: "fields" }, fields,
    element("div", { class: "actions" }, refused, element("div", { class: "buttons" }, buttons))));
  form.addEventListener("submit", async (event) => {
    event.preventDefault();
    // A disabled button would lose the keyboard's focus.
    if (form.hasAttribute("aria-busy") || !hasRequiredTexts(form)) return;
    form.setAttribute("aria-busy", "true");
    form.dataset.edited = "";
    refused.replaceChildren();
    try {
      await send(event.submitter?.getAttribute("value") ?? "");
    } catch (error) {
      refused.append(problem(error));
      if (error instanceof Refusal && error.status === 401) refused.append(signInAgain());
    } finally {
      form.removeAttribute("aria-busy");
    }
  });
  return form;
}

/**
 * A form that decides on what its view shows. After a conflict that view is outdated, so the page reads it again.
 * @param {Part[]} fields
 * @param {HTMLElement[]} buttons
 * @param {(verdict: string) => Promise<void>} send
 */
export function decidingForm(fields, buttons, send) {
  const form = writingForm(fields, buttons, (verdict) => send(verdict).catch((error) => {
    if (!(error instanceof Refusal) || error.status !== 409) throw error;
    go(location.hash, failed(error.message));
  }));
  form.classList.add("decision");
  return form;
}

/** A browser takes a space for a text. @param {HTMLFormElement} form */
function hasRequiredTexts(form) {
  for (const control of /** @type {NodeListOf<HTMLInputElement>} */ (form.querySelectorAll("[required]"))) {
    if (control.value.trim() === "") control.value = "";
  }
  return form.reportValidity();
}

/** A visit to the sign-in service would empty the form. So another tab signs in, and this one takes its session. */
function signInAgain() {
  if (!sessionKey()) return element("p", {}, button("Sign in again", {}, () => go(location.hash)));
  const newTab = element("a", { href: ROOT, target: "_blank", rel: "noopener" }, "Sign in again in a new tab");
  return element("p", {}, newTab, ". Then come back, and send this form again.");
}

/** @param {unknown} error */
export function problem(error) {
  return element("p", { class: "notice bad" }, linked(error instanceof Error ? error.message : String(error)));
}

/** Counts what the user does. */
let actions = 0;
for (const name of ["hashchange", "input"]) addEventListener(name, () => actions++);
addEventListener("keydown", (event) => event.key === "Escape" && actions++);

/**
 * For a dialog that waits for the server. A late one would take the focus, and a text with Enter would confirm it.
 * @returns {() => boolean} whether the user has done something else since this call
 */
export function watchUser() {
  const mine = ++actions;
  return () => mine !== actions || document.querySelector("dialog[open], input:focus") !== null;
}

/**
 * Asks before an action, and shows the present view again after it.
 * @param {string} title
 * @param {Part[]} parts
 * @param {string} verb
 * @param {() => Promise<Notice>} act returns what has happened
 */
export function confirmThen(title, parts, verb, act) {
  const buttons = [element("button", { class: "primary" }, verb), button("Cancel", {}, () => dialog.close())];
  const dialog = showDialog(title, writingForm(parts, buttons, async () => {
    const done = await act();
    dialog.close();
    go(location.hash, done);
  }));
}

/** @param {string} title @param {HTMLElement} content @returns {HTMLDialogElement} */
export function showDialog(title, content) {
  const dialog = /** @type {HTMLDialogElement} */ (element("dialog", { "aria-label": title }, element("h2", {}, title), content));
  dialog.addEventListener("close", () => dialog.remove());
  tell(null);
  document.body.append(dialog);
  dialog.showModal();
  return dialog;
}
