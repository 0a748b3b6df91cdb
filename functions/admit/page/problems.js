// Shows the server's problems and refusals. A mistake names a member of the API, and the page names its field.

import { sentence } from "muster/words.js";

/** @import { ChangedValue, InvalidRequest, Problem as AnyProblem } from "muster/answers.js" */

/** @typedef {{meaning: string, key: string | null, to: string, values: ChangedValue[]}} Reading */
/**
 * A refusal of Muster has `detail`, and one of API Gateway has `message`.
 * @typedef {Partial<AnyProblem & Omit<InvalidRequest, "type">
 *   & {message: string, readings: Reading[]}>} Problem
 */

/** Members of a request, and what the form calls them. @type {Record<string, string>} */
const FIELDS = {
  "attributes.role": "the role", subject_id: "the person", target_key: "the target", expires_at: "the end",
  duration_s: "the length of time",
};

/** @param {{ code: string, field: string | null, says: string, form: string }} mistake */
function mistakeInWords({ code, field, says, form }) {
  if (field === null) return says;
  if (code === "not_stored") return `this target cannot store ${FIELDS[field] ?? field}: leave it out, or ask an operator`;
  return form === "predicate" ? (FIELDS[field] ?? field) + says : says.slice(": ".length);
}

/**
 * @param {number} status of the answer
 * @param {Problem | null} problem
 * @returns {string}
 */
export function problemInWords(status, problem) {
  // `detail` repeats the errors.
  const texts = problem?.mistakes?.map(mistakeInWords) ?? [problem?.detail ?? problem?.message ?? `Muster answers ${status}.`];
  return texts.map(sentence).join(" ");
}
