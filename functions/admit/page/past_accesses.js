// Who had which role on a day, or during several days.

import { nextPage, withQuery } from "muster/address.js";
import { read } from "muster/api.js";
import { behindNotices } from "muster/behind.js";
import { element, empty, link, screenOf, table, time } from "muster/elements.js";
import { field, searchForm, textInput } from "muster/forms.js";
import { localNow } from "muster/past_deploys.js";
import { approval, downloadButton, reasons } from "muster/targets.js";
import { personLink, targetLink } from "muster/titles.js";
import { attributesInWords } from "muster/words.js";

/** @import { Access, Gap } from "muster/answers.js" */

/** The first moment of a day in the browser's time zone. Not each day has 24 hours. @param {string} day @param {number} later days */
function startOf(day, later) {
  const start = new Date(`${day}T00:00`);
  start.setDate(start.getDate() + later);
  return start.toJSON();
}

/** @param {Gap} gap */
function gapNotice({ partition, since, until }) {
  return element("p", { class: "notice" }, since
    ? [`Muster did not watch the branch of ${partition} from `, time(since), " to ", time(until),
      ". An access that began or ended then may be missing, or have another time."]
    : [`The records of ${partition} are complete only from `, time(until), ". An earlier access may be missing."]);
}

/** @param {Access} access */
function roleLine(access) {
  const wasFound = access.adopted && access.since === access.first_since && !access.by_hand && access.requested_by !== "muster:branch";
  return [
    personLink(access.subject_id), targetLink(access.target_key), attributesInWords(access.attributes),
    element("a", { href: `#/request/${access.operation_id}` }, wasFound && "before ", time(access.since)),
    access.ended_at ? time(access.ended_at) : "now", approval(access), reasons(access),
  ];
}

/** @param {Record<string, string | null>} filter @param {string | null} cursor */
async function roles(filter, cursor) {
  const { accesses, next_cursor, behind, gaps = [], is_partial, is_unknown_target, renamed_to } =
    await read("accesses", { ...filter, limit: "100", cursor });
  const heads = ["Person", "Target", "Role", "From", "Until", "Approved by", "Reason"];
  const isKnown = !is_partial && !is_unknown_target && !renamed_to && gaps.length === 0;
  return [
    behindNotices(behind), ...gaps.map(gapNotice),
    renamed_to && element("p", { class: "notice" }, "A commit has renamed this target to ", targetLink(renamed_to), "."),
    is_unknown_target && !renamed_to && element("p", { class: "notice" }, `Muster knows no target ${filter.target}. Check its name.`),
    is_partial && element("p", { class: "notice" }, "The list has only the accesses that you may see."),
    accesses.length > 0
      ? element("div", { class: "holders" }, table(heads, accesses.map(roleLine), "Earlier accesses"))
      : isKnown && empty("Nobody had access then."),
    nextPage("More accesses", next_cursor && { cursor: next_cursor }),
  ];
}

/** @param {URLSearchParams} query */
export async function pastAccessesView(query) {
  const [target, subject, first, last] = ["target", "subject", "first", "last"].map((name) => query.get(name));
  const filter = first && { target, subject, since: startOf(first, 0), until: startOf(last ?? first, 1) };
  const max = localNow().slice(0, 10);
  const form = searchForm("#/targets?view=past", "Show",
    field("Day", textInput("first", first, { type: "date", required: "", max }), "(in your time zone)"),
    field("Last day", textInput("last", last, { type: "date", max }), "(for a period)"),
    field("Target", textInput("target", target, { maxlength: "128" })),
    field("Person", textInput("subject", subject, { maxlength: "128" })));
  const csv = filter && downloadButton("Download CSV", withQuery("accesses", { ...filter, format: "csv" }), `accesses-${first}.csv`);
  const now = link(target ? `#/targets/${encodeURIComponent(target)}` : "#/targets", "Now", { class: "button" });
  return screenOf("Who had access", [csv, now], form,
    ...(filter ? await roles(filter, query.get("cursor")) : [empty("Choose a day to see each role that somebody had then.")]));
}
