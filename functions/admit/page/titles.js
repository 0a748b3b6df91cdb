// What a request or a proposal asks for, in one line.

import { link } from "muster/elements.js";

/** @import { Intent } from "muster/answers.js" */

/**
 * `muster set` names a change `FILE:KEY`. A change without a target has the target `default`, which says nothing.
 * @param {Intent} change
 */
function changeTitle({ subject_id, target_key }) {
  const [, file, keys] = subject_id.match(/^([^:]+):([^:]+)$/) ?? [];
  const changed = file && keys ? `${keys.replaceAll(",", ", ")} in ${file}` : subject_id;
  return `Change of ${changed}${target_key === "default" ? "" : ` (${target_key})`}`;
}

/**
 * @param {Intent} one
 * @param {boolean} [isPersonKnown] the reader knows already for whom the access is
 */
export function titleOf(one, isPersonKnown = false) {
  if (one.action === "change") return changeTitle(one);
  return `${one.action === "grant" ? "Access" : "End of access"} to ${one.target_key}${isPersonKnown ? "" : ` for ${one.subject_id}`}`;
}

/** @param {Intent & {operation_id: string}} request */
export function requestLink(request) {
  return link(`#/request/${request.operation_id}`, titleOf(request));
}

/** @param {string} person */
export function personLink(person) {
  return link(`#/persons/${encodeURIComponent(person)}`, person);
}

/** @param {string} target */
export function targetLink(target) {
  return link(`#/targets/${encodeURIComponent(target)}`, target);
}
