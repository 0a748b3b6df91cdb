// What a request or a proposal asks for, in one line.

import { readSeldom } from "muster/api.js";
import { link } from "muster/elements.js";

/** @import { RepositoryPart, Request } from "muster/answers.js" */

/** Who gets or loses access to what. @typedef {Pick<Request, "action" | "subject_id" | "target_key"> & {partition?: string}} Intent */

/** @type {RepositoryPart[]} */
let parts = [];

/** Release 0.2.0 lacks this route, and `muster page` may call such a server. */
export async function readRepositories() {
  parts = await readSeldom("repositories", {}).then(({ partitions }) => partitions.filter((one) => !one.is_removed), () => parts);
}

/** Empty if Muster has only one branch. @param {{partition?: string} | null | undefined} one */
export function repositoryOf(one) {
  const own = parts.find(({ partition }) => partition === one?.partition);
  if (!own) return "";
  const same = parts.filter(({ repository }) => repository.toLowerCase() === own.repository.toLowerCase());
  if (same.some(({ branch }) => branch !== own.branch)) return `${own.repository}, branch ${own.branch}`;
  return same.length < parts.length ? own.repository : "";
}

/** @param {string} text @param {{partition?: string} | null | undefined} one */
export function withRepository(text, one) {
  const repository = repositoryOf(one);
  return repository ? `${text} (${repository})` : text;
}

/** Whether this is the target of changes that name none. @param {string} target */
export function isNoTarget(target) {
  return target === "default" || target.startsWith("default-in:");
}

/**
 * `muster set` names a change `FILE:KEY`.
 * @param {Intent} change
 */
function changeTitle({ subject_id, target_key }) {
  const [, file, keys] = subject_id.match(/^([^:]+):([^:]+)$/) ?? [];
  const changed = file && keys ? `${keys.replaceAll(",", ", ")} in ${file}` : subject_id;
  return `Change of ${changed}${isNoTarget(target_key) ? "" : ` (${target_key})`}`;
}

/**
 * @param {Intent} one
 * @param {boolean} [isPersonKnown] the reader knows already for whom the access is
 */
export function titleOf(one, isPersonKnown = false) {
  if (one.action === "change") return withRepository(changeTitle(one), one);
  const whom = isPersonKnown ? "" : ` for ${one.subject_id}`;
  const title = `${one.action === "grant" ? "Access" : "End of access"} to ${one.target_key}${whom}`;
  return withRepository(title, one);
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
