// Who has access to a target.

import { accessEnd, accessState, revokeButton } from "muster/accesses.js";
import { nextPage, withQuery } from "muster/address.js";
import { call, KEPT_MS, read, readSeldom } from "muster/api.js";
import { element, empty, link, row, rows, screenOf, table, time } from "muster/elements.js";
import { button, problem } from "muster/forms.js";
import { fill, isMe, seesAll } from "muster/header.js";
import { findOffers, targetSearch } from "muster/offers.js";
import { quoted } from "muster/proposals.js";
import { attributesInWords, breakGlass, mergeRequestLink } from "muster/words.js";

/** @import { Access } from "muster/answers.js" */
/** @import { Part } from "muster/elements.js" */

/** @param {URLSearchParams} query */
export async function targetsView(query) {
  const { offers, named, more } = await findOffers(query, (offer) => offer.is_owner || seesAll());
  const entries = offers.map((offer) =>
    row(link(`#/targets/${encodeURIComponent(offer.target_key)}`, offer.target_key),
      [`partition ${offer.partition}`, offer.is_owner && "you are an approver"]));
  const search = query.get("search");
  const byName = search && (named || entries.length === 0)
    && element("p", {}, link(`#/targets/${encodeURIComponent(search)}`, `Who has a target with the exact name ${search}?`));
  return screenOf("Who has access", seesAll() && csvButton(null), targetSearch("#/targets", query),
    rows(entries, search ? "No target has this text in its name." : "There is no target to show here."), more, byName);
}

/** A link cannot carry the token, so the page fetches the file and gives it to the browser. @param {string | null} target */
function csvButton(target) {
  return button(target ? "Download CSV" : "Download all as CSV", { id: "csv" }, async () => {
    try {
      const file = URL.createObjectURL(await (await call(withQuery("accesses", { target, format: "csv" }))).blob());
      link(file, "", { download: `accesses${target ? `-${target}` : ""}.csv` }).click();
      setTimeout(() => URL.revokeObjectURL(file), KEPT_MS);
    } catch (error) {
      fill("#done", problem(error));
    }
  });
}

/** A further line of a cell. @param {Part | Part[]} content */
function below(content) {
  return content && element("div", { class: "quiet" }, content);
}

/** Who approved the present grant, and the earlier ones that it has changed. @param {Access} access */
function approval(access) {
  const approvers = access.approvers ?? [];
  const none = access.rule ? "not needed" : access.adopted && access.since === access.first_since && "adopted";
  const earlier = (access.earlier_approvers ?? []).filter((name) => !approvers.includes(name)).join(", ");
  return [
    access.break_glass ? breakGlass() : approvers.join(", ") || none,
    below(earlier && `earlier: ${earlier}`), below(Boolean(access.earlier_break_glass) && ["earlier: ", breakGlass()]),
  ].filter(Boolean);
}

/** @param {Access} access */
function reasons(access) {
  const earlier = (access.earlier_reasons ?? []).filter((text) => text !== access.reason);
  return [access.reason ? quoted(access.reason) : null, ...earlier.map((text) => below(["earlier: ", quoted(text)]))];
}

/**
 * @param {string} target
 * @param {URLSearchParams} query
 */
export async function holdersView(target, query) {
  const [{ accesses, next_cursor }, { offers }] = await Promise.all([
    read("accesses", { target, limit: "100", cursor: query.get("cursor") }), readSeldom("offers", { target }),
  ]);
  const mayRemove = (/** @type {Access} */ access) =>
    access.status === "ACTIVE" && (isMe(access.subject_id) ? offers[0]?.may_revoke : offers[0]?.may_revoke_others);
  const lines = accesses.map((access) => [
    [link(`#/request/${access.operation_id}`, access.subject_id), " ", accessState(access), below(mergeRequestLink(access.merge_request))],
    attributesInWords(access.attributes), [access.adopted && "before ", time(access.first_since)], accessEnd(access), approval(access),
    reasons(access), mayRemove(access) && revokeButton(access),
  ]);
  return screenOf(`Who has ${target}`, lines.length > 0 && csvButton(target),
    !seesAll() && !offers[0]?.is_owner && element("p", { class: "notice" },
      "You are not an approver of this target. The list has only your own access, and those that you requested."),
    lines.length > 0
      ? element("div", { class: "holders" },
        table(["Person", "Role", "Since", "End", "Approved by", "Reason", ""], lines, `Accesses to ${target}`))
      : empty("Muster knows no access to this target."),
    nextPage("More persons", next_cursor && { cursor: next_cursor }),
    element("p", {}, link(withQuery("#/find", { target }), "Requests for this target")));
}
