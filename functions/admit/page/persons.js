// One person: accesses, open proposals and requests.

import { accessEnd, accessState, endRoleButton, revokeButton } from "muster/accesses.js";
import { nextPage, withQuery } from "muster/address.js";
import { read, readSeldom } from "muster/api.js";
import { behindNotices } from "muster/behind.js";
import { element, link, panel, row, rows, screenOf } from "muster/elements.js";
import { isMe, me, seesAll } from "muster/header.js";
import { atOneTime } from "muster/one_time.js";
import { inboxRow } from "muster/proposals.js";
import { requestRow } from "muster/requests.js";
import { findRequests } from "muster/search.js";
import { repositoryOf, targetLink } from "muster/titles.js";
import { attributesInWords, breakGlass } from "muster/words.js";

/** @import { Access } from "muster/answers.js" */

/** Accesses on one page. Each one needs a call for what the caller may do with it. */
const ACCESSES_A_PAGE = 25;
const REQUESTS_SHOWN = 10;

/** @param {Access} access */
async function accessRow(access) {
  const { subject_id: subject, target_key: target } = access;
  const offer = access.status === "ACTIVE" ? (await readSeldom("offers", { target, subject })).offers[0] : null;
  const approvers = access.approvers?.join(", ");
  return row(targetLink(target),
    [repositoryOf(access), attributesInWords(access.attributes), accessEnd(access), approvers && `approved by ${approvers}`],
    access.break_glass && breakGlass(), accessState(access), endRoleButton(access), offer?.may_revoke && revokeButton(access));
}

/**
 * @param {string} person
 * @param {URLSearchParams} query
 */
export async function personView(person, query) {
  // Only a search finds the requests for all targets of an owner.
  const filter = { subject: person, search: !seesAll() && !isMe(person) && me.is_owner ? person : null };
  const readAsked = async () => {
    const { proposals } = await read("proposals", { status: "OPEN", limit: "100" });
    const open = proposals.filter((one) => one.subject_id.toLowerCase() === person.toLowerCase());
    return { open, found: await findRequests({ ...filter, adopted: "false" }) };
  };
  const [{ open, found }, { accesses, next_cursor, behind, is_partial }] = await atOneTime(readAsked,
    (asked) => [...asked.open, ...asked.found.requests],
    () => read("accesses", { subject: person, limit: String(ACCESSES_A_PAGE), cursor: query.get("cursor") }));
  const hasMore = found.next_cursor !== null || found.requests.length > REQUESTS_SHOWN;
  const none = (/** @type {string} */ things) => `This person has no ${things}${is_partial ? " that you may see" : ""}.`;
  return screenOf(person, null, behindNotices(behind),
    is_partial && element("p", { class: "quiet" }, "You see only what you have requested, and what concerns the targets that you own."),
    open.length > 0 && panel("Waiting for approval", null, rows(open.map(inboxRow))),
    element("div", { class: "columns" },
      panel("Accesses", null, rows(await Promise.all(accesses.map(accessRow)), none("accesses")),
        nextPage("More accesses", next_cursor && { cursor: next_cursor })),
      panel("Requests", hasMore && link(withQuery("#/find", filter), "All requests"),
        rows(found.requests.slice(0, REQUESTS_SHOWN).map(requestRow), none("requests")))));
}
