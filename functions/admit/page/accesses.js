// The caller's own accesses, with their ends.

import { nextPage, withQuery } from "muster/address.js";
import { call, postRequest, read, readSeldom } from "muster/api.js";
import { behindNotices } from "muster/behind.js";
import { ago, element, link, row, rows, screenOf, time } from "muster/elements.js";
import { button, confirmThen, field, textInput } from "muster/forms.js";
import { isMe, me } from "muster/header.js";
import { underway } from "muster/notices.js";
import { askAddress, askButton, mayAsk } from "muster/offers.js";
import { atOneTime } from "muster/one_time.js";
import { repositoryOf } from "muster/titles.js";
import { readOwn, unfinishedAccesses } from "muster/unfinished.js";
import { ACCESS_STATES, attributesInWords, label, state } from "muster/words.js";

/** @import { Access, ReturningAccess } from "muster/answers.js" */

/** Accesses on one page. Each one needs a call for what the caller may do with it. */
const ACCESSES_A_PAGE = 25;
const SOON_S = 86_400;

/** Such as "writer until 3 Feb 2027, 09:00, then reader". @param {ReturningAccess[]} states */
export function afterwardsInWords(states) {
  return element("span", {}, states.flatMap(({ attributes, expires_at }, at) =>
    [at > 0 && ", then ", attributesInWords(attributes) || "the access without a role", expires_at && " until ", time(expires_at)]));
}

/** @param {Access} access */
export function accessEnd(access) {
  if (!access.expires_at) return "no end";
  const left = (Date.parse(access.expires_at) - Date.now()) / 1000;
  return element("span", left < SOON_S ? { class: "wait" } : {},
    left > 0 ? "ends " : "ended ", ago(access.expires_at), ", on ", time(access.expires_at),
    access.afterwards && [", then ", afterwardsInWords(access.afterwards)]);
}

/** Marks an entry that a person has written in Git. @param {Access} access */
export function byHand({ by_hand }) {
  return by_hand && (by_hand.confirmed ? state("by hand, adopted", "none") : state("by hand", "wait"));
}

/** @param {Access} access */
export function accessState(access) {
  return [access.status !== "ACTIVE" && label(ACCESS_STATES, access.status), byHand(access)];
}

/** @param {Access} access */
function roleOf({ attributes }) {
  return typeof attributes?.role === "string" ? attributes.role : "the temporary role";
}

/** What a revoke takes besides the present role. @param {Access} access */
function lostWithRevoke(access) {
  if (!access.afterwards) return null;
  const instead = access.may_end_role
    ? `To end only ${roleOf(access)}, press “End ${roleOf(access)}” instead.`
    : `An owner of the target can end only ${roleOf(access)}.`;
  return element("p", { class: "notice" }, "This also removes what would return after ", roleOf(access), ": ",
    element("strong", {}, afterwardsInWords(access.afterwards)), `. ${instead}`);
}

/** Gives up the caller's own access, or removes that of another person. @param {Access} access */
export function revokeButton(access) {
  const { subject_id, target_key } = access;
  const isOwn = isMe(subject_id);
  const verb = isOwn ? "Give up" : "Remove";
  const what = isOwn ? target_key : `${subject_id} from ${target_key}`;
  const whose = isOwn ? "your access" : `the access of ${subject_id}`;
  return button(`${verb}…`, { "aria-label": `${verb} ${what}` }, () => {
    const effect = element("p", {},
      `Muster removes ${whose} with its next merge. This needs no approval. Only a new request brings it back.`);
    const reason = textInput("reason", "", { maxlength: "1000" });
    confirmThen(`${verb} ${what}?`, [effect, lostWithRevoke(access), field("Reason", reason, "(for the audit)")], verb, async () => {
      const sent = await postRequest({ action: "revoke", subject_id, target_key, reason: reason.value.trim() || undefined });
      return underway(`Muster removes ${whose} to ${target_key}.`, [{ ...sent, name: `the end of ${whose} to ${target_key}` }]);
    });
  });
}

/** Lets the earlier role return now. Nothing unless the caller may do that. @param {Access} access */
export function endRoleButton(access) {
  const { subject_id, target_key, operation_id, afterwards, may_end_role } = access;
  if (!may_end_role || !afterwards) return null;
  const what = `${roleOf(access)}${isMe(subject_id) ? "" : ` of ${subject_id}`} in ${target_key}`;
  return button(`End ${roleOf(access)}…`, { "aria-label": `End ${what}` }, () => {
    const effect = element("p", {}, "With its next merge, Muster brings back ", element("strong", {}, afterwardsInWords(afterwards)),
      ". This needs no approval.");
    const reason = textInput("reason", "", { maxlength: "1000" });
    confirmThen(`End ${what}?`, [effect, field("Reason", reason, "(for the audit)")], "End now", async () => {
      const answer = await call(withQuery(`temporary-roles/${operation_id}`, { reason: reason.value.trim() }), { method: "DELETE" });
      return underway(`Muster ends ${what}.`, [{ ...await answer.json(), name: `the end of ${what}` }]);
    });
  });
}

/** @param {Access} access */
async function accessRow(access) {
  const target = access.target_key;
  const offer = access.status === "ACTIVE" ? (await readSeldom("offers", { target })).offers[0] : null;
  const verb = access.expires_at ? "Extend" : "Change";
  return row(link(`#/request/${access.operation_id}`, target),
    [repositoryOf(access), attributesInWords(access.attributes), accessEnd(access)], accessState(access),
    offer && mayAsk(offer) && link(askAddress(target), verb, { class: "button", "aria-label": `${verb} ${target}` }),
    endRoleButton(access), offer?.may_revoke && revokeButton(access));
}

/** @param {URLSearchParams} query */
export async function myAccessesView(query) {
  const [own, { accesses, next_cursor, behind }] = await atOneTime(readOwn, (all) => all,
    () => read("accesses", { subject: me.person ?? me.name, limit: String(ACCESSES_A_PAGE), cursor: query.get("cursor") }));
  return screenOf("My accesses", askButton(), behindNotices(behind),
    rows(await Promise.all(accesses.map(accessRow)), "Muster knows no access of yours."),
    nextPage("More accesses", next_cursor && { cursor: next_cursor }), unfinishedAccesses(own));
}
