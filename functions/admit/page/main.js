// Which view is shown, and when it is read again.

import { myAccessesView } from "muster/accesses.js";
import { go, shownView, takeNotice, withQuery } from "muster/address.js";
import { kept, read, Refusal, renewTokensWith, signedInToken } from "muster/api.js";
import { askView, offersView } from "muster/ask.js";
import { showPersons } from "muster/demo.js";
import { deploysView } from "muster/deploys.js";
import { element, link, screenOf } from "muster/elements.js";
import { button, problem } from "muster/forms.js";
import { handEditsView } from "muster/hand_edits.js";
import { fill, me, seesAll, setMe, showHeader, SIGNED_OUT } from "muster/header.js";
import { inboxView } from "muster/inbox.js";
import { myRequestsView } from "muster/my_requests.js";
import { readNotice, showNotice, tell } from "muster/notices.js";
import { TRIES_MAX } from "muster/one_time.js";
import { pastAccessesView } from "muster/past_accesses.js";
import { personView } from "muster/persons.js";
import { promotionView } from "muster/promotions.js";
import { openProposalsView, proposalView } from "muster/proposals.js";
import { partitionView, queueView } from "muster/queue.js";
import { batchView, requestView } from "muster/requests.js";
import { countInbox, reviewsView, reviewView } from "muster/reviews.js";
import { findView } from "muster/search.js";
import { comeBackFromSignIn, renew, SETTINGS, signInView } from "muster/sign_in.js";
import { shareSignIn, signOut } from "muster/tabs.js";
import { holdersView, targetsView } from "muster/targets.js";
import { readRepositories } from "muster/titles.js";

/** A view can name another time in `data-again-ms`. */
const AGAIN_MS = 5_000;
const SOON_MS = 200;
const main = /** @type {HTMLElement} */ (document.getElementById("main"));

/** @type {number | undefined} */
let timer;
/** Counts reads, so that a late answer does not replace a newer one. */
let reads = 0;
/** A button of the mouse or a finger is down. */
let isPressed = false;
/** The address of the view that is shown; `null` while the user waits for another one. @type {string | null} */
let shownAddress = null;

/** Where the caller has work. @param {number} inboxCount */
async function firstView(inboxCount) {
  if (me.is_operator || me.invokes_functions || !me.person) return "queue";
  if (inboxCount > 0) return "inbox";
  if (seesAll()) return "queue";
  const { requests } = await read("requests", { limit: "1" });
  return requests[0]?.action === "change" ? "deploys" : "accesses";
}

/** @param {string} id from the address */
function decoded(id) {
  try {
    return decodeURIComponent(id);
  } catch {
    throw new Refusal(404, "This address is not complete. Check the link that has led here.");
  }
}

/** @returns {Promise<HTMLElement>} */
async function view() {
  const caller = await read("me");
  if (me !== SIGNED_OUT && caller.name !== me.name) tell(null);
  setMe(caller);
  // Beside the reviews themselves, the number in the header is as new as they are.
  const showsReviews = ["", "inbox", "decisions", "reviews"].includes(shownView().kind);
  const [inboxCount] = await Promise.all([countInbox(caller, showsReviews), readRepositories()]);
  const first = shownView().kind === "" && await firstView(inboxCount);
  // The user may have chosen a view in between.
  if (first && shownView().kind === "") history.replaceState(null, "", `#/${first}`);
  const { kind, id: encoded, query } = shownView();
  const id = decoded(encoded);
  if (kind === "inbox" || kind === "decisions") return inboxView(query);
  if (kind === "proposals") return id ? proposalView(id) : openProposalsView(query);
  if (kind === "promotions" && id) return promotionView(id);
  if (kind === "deploys") return deploysView(query);
  if (kind === "reviews") return id ? reviewView(id, query) : reviewsView(query);
  if (kind === "ask") return id ? askView(id) : offersView(query);
  if (kind === "accesses") return myAccessesView(query);
  if (kind === "requests") return myRequestsView(query);
  if (kind === "targets" && query.get("view") === "past") return pastAccessesView(query);
  if (kind === "targets") return id ? holdersView(id, query) : targetsView(query);
  if (kind === "persons" && id) return personView(id, query);
  if (kind === "partition") return partitionView(id);
  if (kind === "batch") return batchView(id);
  if (kind === "request") return requestView(id);
  if (kind === "edits") return handEditsView(query);
  if (kind === "find") return findView(query);
  return queueView();
}

/** If the notice learns of an end, the view may be older than that end. */
async function viewWithNotice() {
  for (let tries = 1; ; tries++) {
    const made = await view();
    if (!await readNotice() || tries === TRIES_MAX) return made;
  }
}

/** Finds what has the focus again after the next read. @param {Element | null} focused @returns {string | null} a selector */
function selectorOf(focused) {
  if (!focused || !focused.closest("main, nav")) return null;
  const name = ["id", "aria-label", "href"].find((one) => focused.hasAttribute(one));
  return name ? `[${name}="${CSS.escape(focused.getAttribute(name) ?? "")}"]` : null;
}

/** Replaces what is shown. The reader keeps the focus. @param {HTMLElement} made */
function show(made) {
  const old = document.activeElement;
  const selector = selectorOf(old);
  const alike = () => /** @type {HTMLElement[]} */ (selector ? [...document.querySelectorAll(selector)] : []);
  const position = alike().findIndex((one) => one === old);
  for (const { id } of main.querySelectorAll("details[open]")) made.querySelector(`#${id}`)?.setAttribute("open", "");
  main.replaceChildren(made);
  main.removeAttribute("aria-busy");
  showHeader();
  document.title = `${made.querySelector("h1")?.textContent ?? ""} · Muster`;
  if (selector) (alike()[position] ?? alike()[0] ?? main).focus({ preventScroll: true });
}

/** The view must not change under a user who fills in a form or selects text. */
function isInUse() {
  if (shownAddress !== location.hash) return false;
  const form = document.querySelector("dialog[open], main form[data-edited], main form:focus-within");
  return form !== null || getSelection()?.type === "Range";
}

/** @param {unknown} error */
function showFailure(error) {
  const isRefused = error instanceof Refusal && error.status >= 400 && error.status < 500;
  const keepsView = shownAddress === location.hash && !isRefused;
  const notice = `${error instanceof Error ? error.message : error} This view may be out of date. The page tries again.`;
  fill("#trouble", keepsView && element("p", { class: "notice bad" }, notice));
  if (keepsView) return;
  // The header has this button only for a known caller.
  const needsSignOut = me === SIGNED_OUT && signedInToken() !== null;
  const wayOut = needsSignOut ? element("p", {}, button("Sign out", {}, signOut)) : link("#/", "Go to the first page");
  show(screenOf("This page cannot be shown", null, problem(error), wayOut));
}

async function refresh() {
  clearTimeout(timer);
  const mine = ++reads;
  try {
    const made = isInUse() ? null : await viewWithNotice();
    if (mine !== reads) return;
    // A click is lost if its link is replaced between press and release.
    if (isPressed) {
      timer = setTimeout(refresh, SOON_MS);
      return;
    }
    if (!made && main.querySelector("form.search[data-edited]:not(:focus-within)")) {
      fill("#trouble", element("p", { class: "notice" }, "This view does not update until you send the text in its search field."));
    }
    if (made && !isInUse()) {
      show(made);
      showNotice();
      shownAddress = location.hash;
      fill("#trouble");
      fill("#freshness", `As of ${new Date().toLocaleTimeString()}`);
    }
  } catch (error) {
    if (mine !== reads) return;
    if (error instanceof Refusal && error.status === 401) {
      return showSignIn(signedInToken() ? error : { message: "Sign in to ask for access, and to see your accesses and requests." });
    }
    showFailure(error);
  }
  if (!document.hidden) timer = setTimeout(refresh, Number(main.firstElementChild?.getAttribute("data-again-ms") ?? AGAIN_MS));
}

/** @param {{message: string}} why */
function showSignIn(why) {
  setMe(SIGNED_OUT);
  shownAddress = null;
  kept.clear();
  tell(null);
  for (const part of ["#trouble", "#freshness"]) fill(part);
  show(element("div", { class: "card sign-in" }, signInView(why.message, refresh, showSignIn)));
}

// Its address would be taken for a view.
document.querySelector(".skip")?.addEventListener("click", (event) => {
  event.preventDefault();
  main.focus();
});
for (const name of ["pointerdown", "pointermove", "pointerup", "pointercancel"]) {
  addEventListener(name, (event) => {
    if (name !== "pointercancel" && /** @type {PointerEvent} */ (event).buttons !== 0) isPressed = true;
    // The click comes after the release.
    else if (isPressed) setTimeout(() => (isPressed = false));
  });
}
addEventListener("hashchange", () => {
  tell(takeNotice());
  document.querySelector("dialog")?.close();
  main.focus({ preventScroll: true });
  main.setAttribute("aria-busy", "true");
  scrollTo(0, 0);
  shownAddress = null;
  refresh();
});
document.getElementById("search")?.addEventListener("keydown", (event) => {
  const input = /** @type {HTMLInputElement} */ (event.target);
  if (event.key !== "Enter" || event.isComposing) return;
  go(withQuery("#/find", { search: input.value.trim() }));
  input.value = "";
});
main.addEventListener("input", (event) => /** @type {Element} */ (event.target).closest("form")?.setAttribute("data-edited", ""));
document.addEventListener("visibilitychange", () => !document.hidden && refresh());
renewTokensWith(renew);
showPersons();
comeBackFromSignIn().then(async () => {
  if (!SETTINGS.persons?.length) await shareSignIn(refresh);
  refresh();
}, showSignIn);
