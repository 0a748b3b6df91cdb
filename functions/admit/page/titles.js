// What a request or a proposal asks for, in one line.

import { readSeldom } from "muster/api.js";
import { escaped, HIDDEN, link } from "muster/elements.js";

/** @import { RepositoryPart, Request, SummaryLine } from "muster/answers.js" */

/**
 * What a request, a proposal or a member of a batch asks for.
 * @typedef {Pick<Request, "action" | "subject_id" | "target_key" | "summary" | "values" | "is_rollback">
 *   & {partition?: string, requested_by?: string}} Intent
 */

/** A commit's id or a digest. The request's own view has all digits. */
const HASH = /([0-9a-f]{12})[0-9a-f]{20,}/g;

/** @type {RepositoryPart[]} */
let parts = [];

/** The names only add to a view, so a failed read keeps the known ones. */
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
 * For a change whose values Muster does not know.
 * @param {string} subject `muster set` writes `FILE:KEY`, and ends a long one with a hash
 */
function subjectInWords(subject) {
  const [, file, keys] = subject.match(/^([^:]+):([^:~]+)$/) ?? [];
  return file && keys ? `${keys.replaceAll(",", ", ")} in ${file}` : subject.replace(/~[0-9a-f]{12}$/, "…");
}

/**
 * The first line of the server's summary. A change without one has only a name.
 * @param {Intent} one
 * @returns {SummaryLine}
 */
export function firstLine({ summary: [first, ...others] = [], subject_id, target_key }) {
  const target = isNoTarget(target_key) ? "" : ` (${target_key})`;
  if (!first) return { name: `Change of ${subjectInWords(subject_id)}${target}`, change: "" };
  const more = others.length > 0 ? `, and ${others.length} more` : "";
  return { name: escaped(first.name, HIDDEN) + target, change: escaped(first.change.replace(HASH, "$1…"), HIDDEN) + more };
}

/** @param {Intent} one */
function changeTitle(one) {
  const { name, change } = firstLine(one);
  return `${one.is_rollback ? "Rollback of " : ""}${name}${change && ` · ${change}`}`;
}

/** The attribute that shows the files and keys of a change under the mouse. @param {Intent} one @returns {Record<string, string>} */
export function pathsOf({ values }) {
  return values ? { title: values.map(({ path, key }) => `${path} ${key}`).join("\n") } : {};
}

/** Such a grant brings back the earlier role. @param {Intent} one */
export function endsTemporaryRole({ action, requested_by }) {
  return action === "grant" && requested_by === "muster:expiry";
}

/**
 * @param {Intent} one
 * @param {boolean} [isPersonKnown] the reader knows already for whom the access is
 */
export function titleOf(one, isPersonKnown = false) {
  if (one.action === "change") return withRepository(changeTitle(one), one);
  const whom = isPersonKnown ? "" : ` for ${one.subject_id}`;
  const ofGrant = endsTemporaryRole(one) ? "End of the temporary role in" : "Access to";
  return withRepository(`${one.action === "grant" ? ofGrant : "End of access to"} ${one.target_key}${whom}`, one);
}

/** @param {Intent & {operation_id: string}} request */
export function requestLink(request) {
  return link(`#/request/${request.operation_id}`, titleOf(request), pathsOf(request));
}

/** @param {string} person */
export function personLink(person) {
  return link(`#/persons/${encodeURIComponent(person)}`, person);
}

/** @param {string} target */
export function targetLink(target) {
  return link(`#/targets/${encodeURIComponent(target)}`, target);
}
