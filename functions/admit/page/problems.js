// The server's problems and refusals in the words of the page. The server names members of the API; the page names its fields and buttons.

import { sentence } from "muster/words.js";

/** @import { BindingHeld, ChangedValue, InvalidRequest, Problem as AnyProblem } from "muster/answers.js" */

/** @typedef {{meaning: string, key: string | null, to: string, values: ChangedValue[]}} Reading */
/**
 * A refusal of Muster has `detail`, and one of API Gateway has `message`.
 * @typedef {Partial<AnyProblem & Pick<BindingHeld, "binding"> & Omit<InvalidRequest, "type">
 *   & {message: string, readings: Reading[]}>} Problem
 */

/** Members of a request, and what the form calls them. @type {Record<string, string>} */
const FIELDS = {
  "attributes.role": "the role", subject_id: "the person", target_key: "the target", expires_at: "the end",
  duration_s: "the length of time",
};

/** Why an access does not allow the request, by its state. @type {Record<string, string>} */
const ACCESS_IS = {
  ACTIVE: "This access exists already. To change it, choose another role or another length of time.",
  REVOKING: "This access is being removed. Ask again when it has ended.",
  FAILED: "The removal of this access has failed, and Muster tries it again. Ask again when the access has ended.",
  APPLYING: "Another request for this access is not merged yet. Wait for it, or withdraw it.",
  CHANGING: "Another request for this access is not merged yet. Wait for it, or withdraw it.",
};

/** What happened and what to do, by the problem's type. @type {Record<string, string>} */
const PROBLEMS = {
  "already-decided": "You have decided on this request already.",
  "binding-held": "Muster knows no such access, so there is nothing to remove.",
  "other-content": "The request differs from the one that you have read. Load the page again, and read it.",
  "partition-closed": "This target takes no new requests. Ask an operator.",
  "partition-not-configured": "This target has no repository yet. Ask an operator.",
  "proposal-ended": "This request has ended already. Load the page again to see how.",
  "proposal-open": "Another request for this access waits for approval. Wait for the decision, or withdraw that request.",
  "request-ended": "This request has ended already, so it cannot be withdrawn.",
  "rules-unconfirmed": "Muster cannot read the rules, so it only removes accesses now. Tell an operator.",
  "seats-exhausted": "This target has as many accesses as it allows. Wait until one ends, or ask an operator.",
  "target-closed": "An operator has closed this target for new requests.",
  "too-many-waiting": "You have too many open requests. Withdraw one, or wait until one has ended.",
  "try-again": "Another request came at the same time, so nothing was done. Try again.",
  unavailable: "Muster cannot reach its database. Try again in a moment: it will not do the same thing twice.",
  "unknown-target": "Muster does not know this target. Check its name, or ask an operator.",
};

/** @param {{ code: string, field: string | null, says: string }} mistake */
function mistakeInWords({ code, field, says }) {
  if (field === null) return says;
  if (code === "not_stored") return `this target cannot store ${FIELDS[field] ?? field}: leave it out, or ask an operator`;
  return says.startsWith(": ") ? says.slice(2) : (FIELDS[field] ?? field) + says;
}

/**
 * @param {number} status of the answer
 * @param {Problem | null} problem
 * @returns {string}
 */
export function problemInWords(status, problem) {
  const name = problem?.type?.split("/").at(-1) ?? "";
  const known = ACCESS_IS[problem?.binding?.status ?? ""] ?? PROBLEMS[name];
  if (known) return known;
  // `detail` repeats the errors.
  const texts = problem?.mistakes?.map(mistakeInWords) ?? [problem?.detail ?? problem?.message ?? `Muster answers ${status}.`];
  return texts.map((text) => sentence(text.replace(/^nothing was done, because /, ""))).join(" ");
}
