// The caller's own accesses, with their ends.

import { nextPage } from "muster/address.js";
import { postRequest, read, readSeldom } from "muster/api.js";
import { behindNotices } from "muster/behind.js";
import { ago, element, link, panel, row, rows, screenOf, time } from "muster/elements.js";
import { button, confirmThen, field, textInput } from "muster/forms.js";
import { isMe, me } from "muster/header.js";
import { askAddress, askButton, mayAsk } from "muster/offers.js";
import { inboxRow } from "muster/proposals.js";
import { repositoryOf } from "muster/titles.js";
import { ACCESS_STATES, attributesInWords, label, state } from "muster/words.js";

/** @import { Access } from "muster/answers.js" */

/** Accesses on one page. Each one needs a call for what the caller may do with it. */
const ACCESSES_A_PAGE = 25;
const SOON_S = 86_400;

/** @param {Access} access */
export function accessEnd(access) {
  if (!access.expires_at) return "no end";
  const left = (Date.parse(access.expires_at) - Date.now()) / 1000;
  return element("span", left < SOON_S ? { class: "wait" } : {},
    left > 0 ? "ends " : "ended ", ago(access.expires_at), ", on ", time(access.expires_at));
}

/** Marks an entry that a person has written in Git. @param {Access} access */
export function byHand({ by_hand }) {
  return by_hand && (by_hand.confirmed ? state("by hand, adopted", "none") : state("by hand", "wait"));
}

/** @param {Access} access */
export function accessState(access) {
  return [access.status !== "ACTIVE" && label(ACCESS_STATES, access.status), byHand(access)];
}

/** Gives up the caller's own access, or removes that of another person. @param {Access} access */
export function revokeButton({ subject_id, target_key }) {
  const isOwn = isMe(subject_id);
  const verb = isOwn ? "Give up" : "Remove";
  const what = isOwn ? target_key : `${subject_id} from ${target_key}`;
  const whose = isOwn ? "your access" : `the access of ${subject_id}`;
  return button(`${verb}…`, { "aria-label": `${verb} ${what}` }, () => {
    const effect = element("p", {},
      `Muster removes ${whose} with its next merge. This needs no approval. Only a new request brings it back.`);
    const reason = textInput("reason", "", { maxlength: "1000" });
    confirmThen(`${verb} ${what}?`, [effect, field("Reason", reason, "(for the audit)")], verb, async () => {
      await postRequest({ action: "revoke", subject_id, target_key, reason: reason.value.trim() || undefined });
      return `Muster removes ${whose} to ${target_key}.`;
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
    offer?.may_revoke && revokeButton(access));
}

/** @param {URLSearchParams} query */
export async function myAccessesView(query) {
  const [{ accesses, next_cursor, behind }, { proposals }] = await Promise.all([
    read("accesses", { subject: me.person ?? me.name, limit: String(ACCESSES_A_PAGE), cursor: query.get("cursor") }),
    read("proposals", { view: "mine", status: "OPEN" }),
  ]);
  const open = proposals.filter((one) => one.action === "grant");
  return screenOf("My accesses", askButton(), behindNotices(behind),
    rows(await Promise.all(accesses.map(accessRow)), "Muster knows no access of yours."),
    nextPage("More accesses", next_cursor && { cursor: next_cursor }),
    open.length > 0 && panel("Waiting for approval", null, rows(open.map(inboxRow))));
}
