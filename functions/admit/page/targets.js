// Who has access to a target.

import { accessEnd, accessState, endRoleButton, revokeButton } from "muster/accesses.js";
import { nextPage, withQuery } from "muster/address.js";
import { call, KEPT_MS, read } from "muster/api.js";
import { behindNotices } from "muster/behind.js";
import { element, empty, link, panel, row, rows, screenOf, table } from "muster/elements.js";
import { button } from "muster/forms.js";
import { isMe, me, seesAll } from "muster/header.js";
import { showProblem } from "muster/notices.js";
import { findOffers, nameSearch } from "muster/offers.js";
import { atOneTime } from "muster/one_time.js";
import { quoted } from "muster/proposals.js";
import { findPersons } from "muster/search.js";
import { isNoTarget, personLink, repositoryOf, targetLink, withRepository } from "muster/titles.js";
import { attributesInWords, breakGlass, counted, mergeRequestLink } from "muster/words.js";

/** @import { Access, Offer } from "muster/answers.js" */
/** @import { Part } from "muster/elements.js" */

/** A change without a target has the target `default`. No person has access to it. @param {Offer} offer */
function isListed(offer) {
  return (offer.is_owner || seesAll()) && (!isNoTarget(offer.target_key) || Boolean(offer.access_count));
}

/** @param {Offer} offer */
function ownersInWords({ owners }) {
  if (!owners) return null;
  return owners.length > 0 ? `${owners.length === 1 ? "owner" : "owners"}: ${owners.join(", ")}` : "no owner";
}

/** @param {Offer} offer */
function targetRow(offer) {
  const count = offer.access_count;
  return row(targetLink(offer.target_key), [repositoryOf(offer), count !== undefined && counted(count, "person"), ownersInWords(offer)]);
}

/** @param {URLSearchParams} query */
export async function targetsView(query) {
  const search = query.get("search");
  const [{ offers, more }, persons] = await Promise.all([findOffers(query, isListed, "review"), search ? findPersons(search) : []]);
  const exactly = (/** @type {string} */ kind) => link(`#/${kind}/${encodeURIComponent(search ?? "")}`, "Try it as the whole name");
  const found = search
    ? element("div", { class: "columns" },
      panel("Targets", null, rows(offers.map(targetRow), "No target found. ", exactly("targets"))),
      panel("Persons", null, rows(persons.map((person) => row(personLink(person), [])), "No person found. ", exactly("persons"))))
    : rows(offers.map(targetRow),
      me.is_owner || seesAll() ? "There is no target to show here." : "You may not see who has access, because you own no target.");
  return screenOf("Who has access", seesAll() && csvButton(null), nameSearch("#/targets", "Target or person", query), found, more,
    element("p", {}, link("#/targets?view=past", "Who had access on an earlier day")));
}

/** @param {string | null} target */
function csvButton(target) {
  const address = withQuery("accesses", { target, format: "csv" });
  return downloadButton(target ? "Download CSV" : "Download all as CSV", address, `accesses${target ? `-${target}` : ""}.csv`);
}

/**
 * A link cannot carry the token, so the page fetches the file and gives it to the browser.
 * @param {string} text
 * @param {string} address below the API's root
 * @param {string} name of the file
 */
export function downloadButton(text, address, name) {
  return button(text, { id: "csv" }, async () => {
    try {
      const file = URL.createObjectURL(await (await call(address)).blob());
      link(file, "", { download: name }).click();
      setTimeout(() => URL.revokeObjectURL(file), KEPT_MS);
    } catch (error) {
      showProblem(error);
    }
  });
}

/** A further line of a cell. @param {Part | Part[]} content */
export function below(content) {
  return content && element("div", { class: "quiet" }, content);
}

/** Who approved the present grant, and the earlier ones that it has changed. @param {Access} access */
export function approval(access) {
  const approvers = access.approvers ?? [];
  const { by_hand: hand } = access;
  const isAdopted = access.adopted && access.since === access.first_since;
  const none = access.rule ? "not needed" : isAdopted && "adopted";
  const earlier = (access.earlier_approvers ?? []).filter((name) => !approvers.includes(name)).join(", ");
  return [
    access.break_glass ? breakGlass() : approvers.join(", ") || (hand ? "nobody" : none),
    below(hand && ["commit ", element("code", {}, hand.commit.slice(0, 8)), hand.author && ` by ${hand.author}`]),
    below(earlier && `earlier: ${earlier}`), below(Boolean(access.earlier_break_glass) && ["earlier: ", breakGlass()]),
  ].filter(Boolean);
}

/** The day on which the access began, as a link to its present grant. @param {Access} access */
export function since(access) {
  const day = new Date(access.first_since).toLocaleDateString(undefined, { dateStyle: "medium" });
  return link(`#/request/${access.operation_id}`, `${access.adopted && !access.by_hand ? "before " : ""}${day}`, { class: "unbroken" });
}

/** @param {Access} access */
export function reasons(access) {
  const earlier = (access.earlier_reasons ?? []).filter((text) => text !== access.reason);
  return [access.reason ? quoted(access.reason) : null, ...earlier.map((text) => below(["earlier: ", quoted(text)]))];
}

/**
 * @param {string} target
 * @param {URLSearchParams} query
 */
export async function holdersView(target, query) {
  const [{ accesses, next_cursor, behind, is_partial }, { offers: [offer] }] = await atOneTime(
    () => read("accesses", { target, limit: "100", cursor: query.get("cursor") }), (page) => page.accesses,
    () => read("offers", { target, view: "review" }));
  const mayRemove = (/** @type {Access} */ access) =>
    access.status === "ACTIVE" && (isMe(access.subject_id) ? offer?.may_revoke : offer?.may_revoke_others);
  const lines = accesses.map((access) => [
    [personLink(access.subject_id), " ", ...accessState(access)], attributesInWords(access.attributes),
    [since(access), below(mergeRequestLink(access.merge_request))], accessEnd(access), approval(access), reasons(access),
    (access.may_end_role || mayRemove(access))
      && element("div", { class: "buttons" }, endRoleButton(access), mayRemove(access) && revokeButton(access)),
  ]);
  return screenOf(withRepository(`Who has ${target}`, offer), lines.length > 0 && csvButton(target),
    behindNotices(behind?.filter(({ partition }) => !offer || partition === offer.partition)),
    offer?.access_count !== undefined
      && element("p", { class: "quiet" }, counted(offer.access_count, "person"), " · ", ownersInWords(offer)),
    is_partial && element("p", { class: "notice" }, "You may not see who has this target: only its owners, readers and operators may.",
      lines.length > 0 && " The list has only your own access, and those that you requested."),
    lines.length > 0
      ? element("div", { class: "holders" },
        table(["Person", "Role", "Since", "End", "Approved by", "Reason", ""], lines, `Accesses to ${target}`))
      : !is_partial && empty("Muster knows no access to this target."),
    nextPage("More persons", next_cursor && { cursor: next_cursor }),
    element("p", {}, link(withQuery("#/find", { target }), "Requests for this target"), " · ",
      link(withQuery("#/targets", { view: "past", target }), "Who had it on an earlier day")));
}
