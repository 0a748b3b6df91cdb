// Proposals: requests that need approval, and the decisions on them.

import { afterwardsInWords } from "muster/accesses.js";
import { go, nextPage } from "muster/address.js";
import { post, read, Refusal } from "muster/api.js";
import { valueList, wholeChange } from "muster/changes.js";
import { ago, element, factList, link, linked, panel, row, rows, screenOf, time } from "muster/elements.js";
import { commentInput, confirmThen, decidingForm, field } from "muster/forms.js";
import { includesMe, isMe, seesAll } from "muster/header.js";
import { failed, succeeded } from "muster/notices.js";
import { pauseInWords, reasonOf } from "muster/reasons.js";
import { requestState, timeline } from "muster/requests.js";
import { personLink, targetLink, titleOf } from "muster/titles.js";
import { withdrawProposal } from "muster/withdraw.js";
import { approversInWords, attributesInWords, label, mergeRequestLink, period, PROPOSAL_STATES } from "muster/words.js";

/** @import { Proposal } from "muster/answers.js" */
/** @import { Moment } from "muster/requests.js" */

/** @param {Proposal} proposal @returns {string} */
function askedEnd(proposal) {
  if (proposal.duration_s) return `for ${period(proposal.duration_s)}`;
  if (!proposal.expires_at) return "without an end";
  return `until ${new Date(proposal.expires_at).toLocaleString(undefined, { dateStyle: "medium", timeStyle: "short" })}`;
}

/** Such as "as reader for 8 hours". @param {Proposal} proposal */
export function askedTerms(proposal) {
  if (proposal.summary) return "";
  if (proposal.action !== "grant") return proposal.changes.length === 1 ? proposal.changes[0].replace(/^\S+: \S+ = /, "to ") : "";
  const role = attributesInWords(proposal.attributes);
  return `${role && `as ${role} `}${askedEnd(proposal)}${proposal.shortens ? ", which shortens the access" : ""}`;
}

/** @param {Proposal} proposal an open one */
export function inboxRow(proposal) {
  const address = `#/proposals/${proposal.proposal_id}`;
  const title = titleOf(proposal);
  return row(link(address, title), [askedTerms(proposal), ["asked ", ago(proposal.created_at)], proposal.reason && quoted(proposal.reason)],
    proposal.may_decide && link(address, "Decide", { class: "button", "aria-label": `Decide: ${title}` }));
}

/** A person's text in a list. A long text is cut, and then has no links, because its last one could be cut too. @param {string} text */
export function quoted(text) {
  const letters = [...text.replace(/\s+/g, " ")];
  return element("q", {}, letters.length > 120 ? `${letters.slice(0, 119).join("")}…` : linked(letters.join("")));
}

/** All open proposals that the caller may see. @param {URLSearchParams} query */
export async function openProposalsView(query) {
  const { proposals, next_cursor } = await read("proposals", { status: "OPEN", cursor: query.get("cursor") });
  return screenOf("Waiting for approval", null, rows(proposals.map(inboxRow), "No request waits for approval."),
    nextPage("Older requests", next_cursor && { cursor: next_cursor }));
}

/** What follows the end of a grant. @param {Proposal} proposal @param {boolean} seesAccess */
function afterEnd({ status, current, temporary, afterwards }, seesAccess) {
  if (afterwards) return afterwardsInWords(afterwards);
  if (!current && seesAccess) return "the access ends";
  if (!temporary || (current && status === "OPEN")) return "all access to the target ends";
  return current ? "the earlier access returns" : "the access ends, or an earlier one returns";
}

/** What an approver may overlook. @param {Proposal} proposal */
async function warningsOf({ status, may_decide, shortens, current, afterwards, attributes, target_key }) {
  if (status !== "OPEN") return [];
  const role = attributes?.role;
  const others = may_decide && role ? await read("accesses", { target: target_key, limit: "100" }) : null;
  const inUse = [...new Set(others?.accesses.flatMap((access) => access.attributes?.role ?? []))];
  const isNewRole = inUse.length > 0 && !others?.is_partial && !others?.next_cursor && !inUse.includes(role ?? "");
  return [
    shortens && ["An approval shortens the access: it then ends earlier than it does now."],
    current?.afterwards && !afterwards && ["An approval takes away what would return: ", afterwardsInWords(current.afterwards), "."],
    isNewRole && [`Nobody has the role ${role} in this target yet. Its roles are: ${inUse.join(", ")}.`],
  ].map((parts) => parts && element("p", { class: "notice" }, parts));
}

/**
 * What the person has now, beside what the approval would give.
 * @param {Proposal} proposal
 */
function comparison(proposal) {
  const { current } = proposal;
  const isOpen = proposal.status === "OPEN";
  const seesAccess = seesAll() || isMe(proposal.subject_id) || proposal.approvers.some(includesMe);
  /** @type {(title: string, colour: string, content: HTMLElement) => HTMLElement} */
  const side = (title, colour, content) =>
    element("div", { class: `side ${colour}`, role: "group", "aria-label": title }, element("h3", {}, title), content);
  const end = proposal.duration_s ? `${period(proposal.duration_s)} after the last approval` : time(proposal.expires_at);
  const endIfNow = isOpen && proposal.duration_s ? time(new Date(Date.now() + proposal.duration_s * 1000).toISOString()) : null;
  const ifNow = endIfNow && element("div", { class: "quiet if-now" }, "If approved now: ", endIfNow);
  const now = current && factList([
    ["Role", attributesInWords(current.attributes) || "none"], ["Ends", time(current.expires_at) ?? "never"],
    ["Then", current.afterwards && afterwardsInWords(current.afterwards)],
  ]);
  const unknown = seesAccess ? "Muster knows no access of this person to this target." : "You may not see this person's access.";
  return element("div", { class: "sides" },
    isOpen && side("Now", "before", now ?? element("p", {}, unknown)),
    side(isOpen ? "After the approval" : "Requested", "after", factList([
      ["Role", [proposal.default_role, attributesInWords(proposal.attributes)].filter(Boolean).join(", ") || "not named"],
      ["Ends", [end ?? element("strong", {}, "never"), ifNow]],
      ["Then", end && afterEnd(proposal, seesAccess)],
    ])));
}

/** The decision names the hash of the content that this view shows. @param {Proposal} proposal */
function decisionForm(proposal) {
  const comment = commentInput("comment");
  const buttons = [
    ...(proposal.may_approve ? [element("button", { class: "primary", value: "approve" }, "Approve")] : []),
    element("button", { class: "danger", value: "deny" }, "Deny"),
  ];
  const onlyDenial = !proposal.may_approve
    && element("p", { class: "notice" }, "Muster cannot confirm the rules now, so you can only deny. Tell an operator.");
  return decidingForm([onlyDenial, field("Comment", comment, "(optional; the requester sees it)")], buttons, async (verdict) => {
    const decide = async () => {
      const decision = { verdict, hash: proposal.hash, comment: comment.value.trim() };
      const { status } = await post(`proposals/${proposal.proposal_id}/decisions`, decision);
      if (status === "REFUSED") return failed("Your approval has no effect, because Muster has refused the request.");
      return succeeded(`Muster has recorded your ${verdict === "approve" ? "approval" : "denial"}.`);
    };
    if (verdict === "approve" || comment.value.trim()) return go(location.hash, await decide());
    const effect = element("p", {}, "A denial ends the request. The requester does not learn why.");
    confirmThen("Deny without a comment?", [effect], "Deny", decide);
  });
}

/** @param {Proposal} proposal an open one that the caller cannot decide @returns {string} */
function whyNoDecision(proposal) {
  if (isMe(proposal.subject_id) || isMe(proposal.requester ?? proposal.requested_by)) return "You cannot decide on your own request.";
  return proposal.decisions.some((one) => isMe(one.person)) ? "You have decided." : "You cannot decide on this request.";
}

/** @param {Proposal} proposal */
function proposalTimeline(proposal) {
  const [text, colour] = PROPOSAL_STATES[proposal.status] ?? [proposal.status, "none"];
  return timeline([
    [proposal.created_at, `${proposal.requester ?? proposal.requested_by} asked`, "run"],
    ...proposal.decisions.map(/** @returns {Moment} */ (one) => {
      const approves = one.verdict === "approve";
      const lapsed = approves && !one.counts && proposal.status === "OPEN" ? ", but is no longer an approver" : "";
      return [one.decided_at, `${one.person} ${approves ? "approved" : "denied"}${lapsed}`, approves ? "good" : "bad", linked(one.comment)];
    }),
    [!["APPROVED", "DENIED"].includes(proposal.status) && proposal.ended_at, `Ended: ${text}`, colour],
  ]);
}

/** @param {unknown} error */
function nullIfMissing(error) {
  if (error instanceof Refusal && error.status === 404) return null;
  throw error;
}

/** @param {string} id */
export async function proposalView(id) {
  const proposal = await read(`proposals/${encodeURIComponent(id)}`);
  const isOpen = proposal.status === "OPEN";
  const request = proposal.operation_id && await read(`requests/${proposal.operation_id}`).catch(nullIfMissing);
  const reason = ["REFUSED", "EXPIRED"].includes(proposal.status) && reasonOf(proposal);
  const pause = proposal.waits && pauseInWords(proposal.waits);
  const isGrant = proposal.action === "grant";
  const requester = proposal.requester ?? proposal.requested_by;
  const asked = element("div", { class: "card fields" },
    await warningsOf(proposal),
    isGrant && comparison(proposal), proposal.values && valueList(proposal.values),
    proposal.change && wholeChange(proposal.change, proposal.changes),
    factList([
      ["Reason", linked(proposal.reason) ?? "none given"],
      ["Requested by", requester !== proposal.subject_id && requester],
      ["Person", isGrant && personLink(proposal.subject_id)], ["Target", isGrant && targetLink(proposal.target_key)],
      ["Sequence", proposal.sequence], ["Rule", proposal.rule],
    ]));
  const decision = element("div", { class: "card fields" },
    isOpen && element("p", {}, approversInWords(proposal.needed, proposal.approvers),
      proposal.needed > 1 && ` It has ${proposal.given} of ${proposal.needed} approvals.`,
      " Without a decision, the request ends ", ago(proposal.deadline), "."),
    pause && element("p", { class: "notice" }, pause, " After its approval, the request waits until the pause ends."),
    proposalTimeline(proposal),
    request && element("p", {}, link(`#/request/${request.operation_id}`, "The approved request"), " ", requestState(request), " ",
      mergeRequestLink(request.merge_request)),
    isOpen && (proposal.may_decide ? decisionForm(proposal) : element("p", { class: "quiet" }, whyNoDecision(proposal))));
  return screenOf([`${titleOf(proposal)} `, label(PROPOSAL_STATES, proposal.status)], withdrawProposal(proposal),
    reason && element("p", { class: "notice" }, reason),
    element("div", { class: "columns uneven" }, panel("Request", null, asked), panel("Decision", null, decision)));
}
