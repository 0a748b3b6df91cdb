// Reviews: the accesses that an owner must confirm or remove.

import { afterwardsInWords, byHand } from "muster/accesses.js";
import { go, nextPage, withQuery } from "muster/address.js";
import { kept, post, read, readSeldom, Refusal } from "muster/api.js";
import { element, empty, link, panel, row, rows, screenOf, table } from "muster/elements.js";
import { button, confirmThen, field, textInput, writingForm } from "muster/forms.js";
import { me, setInboxCount } from "muster/header.js";
import { failed, succeeded, underway } from "muster/notices.js";
import { approval, below, downloadButton, reasons, since } from "muster/targets.js";
import { repositoryOf } from "muster/titles.js";
import { attributesInWords } from "muster/words.js";

/** @import { DueReview } from "muster/answers.js" */
/** @import { Notice } from "muster/notices.js" */

/** The largest page of the API, which is also the most that one decision can name. */
const PAGE = "100";
const NONE_SELECTED = "Select at least one person.";

/** @param {number} count */
function accessesInWords(count) {
  return count === 1 ? "1 access" : `${count} accesses`;
}

/** @param {string} moment */
function day(moment) {
  return element("time", { datetime: moment }, new Date(moment).toLocaleDateString(undefined, { dateStyle: "medium" }));
}

function overdue() {
  return element("span", { class: "state bad" }, "overdue");
}

/** @param {DueReview[]} reviews @returns {HTMLElement[]} one entry for each target */
function targetRows(reviews) {
  return [...new Set(reviews.map(({ access }) => access.target_key))].map((target) => {
    const due = reviews.filter(({ access }) => access.target_key === target);
    const address = `#/reviews/${encodeURIComponent(target)}`;
    return row(link(address, target), [repositoryOf(due[0].access), accessesInWords(due.length)],
      due.some((one) => one.is_overdue) && overdue(),
      due.some((one) => one.may_decide) && link(address, "Review", { class: "button", "aria-label": `Review ${target}` }));
  });
}

/** The first reviews that wait for the caller. @param {boolean} [isShown] the view shows reviews, so it needs the present ones */
export async function ownReviews(isShown) {
  return me.has_reviews && me.person ? readSeldom("reviews", { limit: PAGE }, isShown) : { reviews: [], next_cursor: null };
}

/**
 * Sets the number in the header, and returns it. A view must not fail because of that number.
 * @param {{decisions_for_me: number}} caller
 * @param {boolean} [isShown] as for `ownReviews`
 */
export async function countInbox(caller, isShown) {
  const due = await ownReviews(isShown).catch(() => null);
  const count = caller.decisions_for_me + (due?.reviews.length ?? 0);
  setInboxCount(count, Boolean(due?.next_cursor));
  return count;
}

/** It has the answer that the header has just read. */
export async function reviewPanel() {
  const { reviews, next_cursor } = await ownReviews();
  return reviews.length > 0 && panel("Accesses to review", next_cursor && link("#/reviews", "All that are due"), rows(targetRows(reviews)));
}

/** @param {string | null} target */
function decisionsButton(target) {
  const address = withQuery("reviews/decisions", { target, format: "csv" });
  return downloadButton("Download decisions as CSV", address, `reviews${target ? `-${target}` : ""}.csv`);
}

/** @param {URLSearchParams} query */
export async function reviewsView(query) {
  const cursor = query.get("cursor");
  const [own, all] = await Promise.all([
    cursor ? read("reviews", { limit: PAGE, cursor }) : ownReviews(),
    read("reviews", { view: "all", limit: PAGE, cursor: query.get("others") }),
  ]);
  const others = all.reviews.filter((one) => !one.may_decide);
  return screenOf("Reviews", decisionsButton(null),
    panel("Waiting for my review", null, rows(targetRows(own.reviews), "No access waits for your review."),
      nextPage("More accesses", own.next_cursor && { cursor: own.next_cursor })),
    (others.length > 0 || all.next_cursor) && panel("Waiting for other persons", null, rows(targetRows(others), "None on this page."),
      nextPage("More accesses", all.next_cursor && { others: all.next_cursor })));
}

/**
 * Each decision names the version of the access that this view shows.
 * @param {string} verdict
 * @param {DueReview[]} chosen
 * @param {string} comment
 * @returns {Promise<Notice>} what has happened
 */
async function decide(verdict, chosen, comment) {
  const accesses = chosen.map(({ access: { subject_id, target_key }, version }) => ({ subject_id, target_key, version }));
  const { results } = await post("reviews/decisions", { verdict, accesses, comment });
  kept.clear();
  const refused = results.filter((one) => one.refusal);
  const count = accessesInWords(results.length - refused.length);
  const refusals = refused.map((one) => `No decision for ${one.subject_id}: ${one.refusal}.`).join(" ");
  if (refused.length === results.length) return failed(refusals);
  if (verdict === "keep") return refusals ? failed(`You kept ${count}. ${refusals}`) : succeeded(`You kept ${count}.`);

  const removals = results.filter((one) => one.operation_id).map((one) => ({ ...one, name: `the removal of ${one.subject_id}` }));
  return underway(`Muster removes ${count} with its next merge.`, removals, refusals);
}

/** @param {DueReview} review @param {HTMLElement} box */
function line(review, box) {
  const { access } = review;
  const person = review.may_decide
    ? element("label", { class: "check" }, box, access.subject_id, byHand(access))
    : [access.subject_id, " ", byHand(access), below("Another person decides.")];
  return [
    person, [
      attributesInWords(access.attributes) || "none", below(access.expires_at && ["until ", day(access.expires_at)]),
      below(access.afterwards && ["then ", afterwardsInWords(access.afterwards)]),
    ],
    [since(access), below(review.kept_at && ["last kept ", day(review.kept_at)])], approval(access), reasons(access),
    review.is_overdue ? overdue() : day(review.deadline),
  ];
}

/** @param {string} target @param {DueReview[]} reviews */
function reviewForm(target, reviews) {
  const boxes = reviews.map(() => /** @type {HTMLInputElement} */ (element("input", { type: "checkbox" })));
  const list = table(["Person", "Role", "Since", "Approved by", "Reason", "Decide by"], reviews.map((one, at) => line(one, boxes[at])),
    `Due accesses to ${target}`);
  if (!reviews.some((one) => one.may_decide)) return list;
  const all = button("Select all", {}, () => {
    for (const box of boxes) box.checked = true;
    all.dispatchEvent(new Event("input", { bubbles: true }));
  });
  const comment = textInput("comment", "", { maxlength: "1000" });
  // Enter in a field would press the first button, and keep accesses.
  const stopEnter = (/** @type {KeyboardEvent} */ event) => event.key === "Enter" && event.preventDefault();
  for (const input of [comment, ...boxes]) input.addEventListener("keydown", stopEnter);
  const buttons = [
    element("button", { class: "primary", value: "keep" }, "Keep"), element("button", { class: "danger", value: "remove" }, "Remove…"),
  ];
  const fields = [element("div", { class: "buttons" }, all), list, field("Comment", comment, "(optional; for the audit)")];
  const form = writingForm(fields, buttons, async (verdict) => {
    const chosen = reviews.filter((one, at) => one.may_decide && boxes[at].checked);
    if (chosen.length === 0) throw new Refusal(400, NONE_SELECTED);
    const act = () => decide(verdict, chosen, comment.value.trim());
    if (verdict === "keep") return go(location.hash, await act());
    const names = element("p", {}, chosen.map(({ access }) => access.subject_id).join(", "));
    const effect = element("p", {}, "This needs no approval. Only a new request brings an access back.");
    const returning = chosen.map(({ access: { subject_id, afterwards } }) => afterwards
      && element("p", { class: "notice" }, `${subject_id} also loses what would return: `, afterwardsInWords(afterwards), "."));
    confirmThen(`Remove ${accessesInWords(chosen.length)} to ${target}?`, [names, effect, ...returning], "Remove", act);
  });
  form.addEventListener("input", () => {
    const refused = form.querySelector("[role=alert]");
    if (refused?.textContent === NONE_SELECTED && boxes.some((box) => box.checked)) refused.replaceChildren();
  });
  form.classList.add("decision");
  return form;
}

/** @param {string} target @param {URLSearchParams} query */
export async function reviewView(target, query) {
  const { reviews, next_cursor, is_forbidden, lacks_target } =
    await read("reviews", { view: "all", target, limit: PAGE, cursor: query.get("cursor") });
  if (is_forbidden) {
    return screenOf(`Review ${target}`, null,
      element("p", { class: "notice" }, "You may not see the reviews of this target: only its owners, readers and operators may."));
  }
  const none = lacks_target ? "Muster knows no target of this name that has access reviews." : "No review of this target is due.";
  return screenOf(`Review ${target}`, decisionsButton(target),
    reviews.length > 0 && element("p", { class: "quiet" }, "Keep the accesses that are still needed, and remove the others."),
    reviews.length > 0 ? reviewForm(target, reviews) : empty(none),
    nextPage("More persons", next_cursor && { cursor: next_cursor }),
    element("p", {}, link(`#/targets/${encodeURIComponent(target)}`, "All who have this target")));
}
