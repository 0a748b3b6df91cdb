// Calls of the API that this page is served with.

import { withQuery } from "muster/address.js";
import { problemInWords } from "muster/problems.js";
import { sentence } from "muster/words.js";

/** @import { Admitted, Proposed, Reads, Writes } from "muster/answers.js" */
/** @import { Problem } from "muster/problems.js" */

/** The page's own folder: a stage's path belongs to the address of the API. */
export const ROOT = location.pathname.replace(/\/?$/, "/");
/** Key of the token in the storage of this tab. */
export const TOKEN = "muster-token";

/** @returns {string | null} */
export function signedInToken() {
  return sessionStorage.getItem(TOKEN);
}

export class Refusal extends Error {
  /**
   * @param {number} status 0 where no answer came
   * @param {string} message
   * @param {Problem | null} [problem]
   */
  constructor(status, message, problem) {
    super(message);
    this.status = status;
    this.problem = problem;
  }
}

/** @typedef {{method?: string, body?: string, headers?: Record<string, string>}} Options */

/** Returns whether this tab now has a newer token. @type {(refused: string) => Promise<boolean>} */
let renew = async () => false;

/** @param {typeof renew} renewal */
export function renewTokensWith(renewal) {
  renew = renewal;
}

/**
 * @param {string} path
 * @param {Options} options
 */
async function send(path, options) {
  const token = signedInToken();
  const headers = { accept: "application/json", ...options.headers, ...(token ? { authorization: `Bearer ${token}` } : {}) };
  try {
    return await fetch(ROOT + path, { ...options, headers, cache: "no-store" });
  } catch {
    throw new Refusal(0, "Muster does not answer. Is it running, and is this machine online?");
  }
}

/**
 * Sends one request, and throws a `Refusal` unless it succeeds.
 * @param {string} path below the API's root
 * @param {Options} [options]
 * @returns {Promise<Response>}
 */
export async function call(path, options = {}) {
  const token = signedInToken();
  let answer = await send(path, options);
  // The server decides when a token has ended, because this machine may have slept, or have a wrong clock. A 401 has changed nothing.
  if (answer.status === 401 && token && await renew(token)) answer = await send(path, options);
  if (answer.ok) return answer;
  /** @type {Problem | null} */
  const body = await answer.json().catch(() => null);
  throw new Refusal(answer.status, problemInWords(answer.status, body), body);
}

/**
 * Reads one resource.
 * @template {keyof Reads} Path
 * @param {Path} path below the API's root
 * @param {Record<string, string | null | undefined>} [query]
 * @returns {Promise<Reads[Path]>}
 */
export async function read(path, query = {}) {
  return (await call(withQuery(path, query))).json();
}

export const KEPT_MS = 60_000;
/** @type {Map<string, {readAt: number, answer: Promise<unknown>}>} */
export const kept = new Map();

/**
 * As `read`, for a resource that changes slowly or costs much. The answer is up to a minute old, so it must not decide about a notice.
 * @template {keyof Reads} Path
 * @param {Path} path
 * @param {Record<string, string | null | undefined>} query
 * @param {boolean} [isOutdated] reads it now
 */
export function readSeldom(path, query, isOutdated = false) {
  const address = withQuery(path, query);
  const known = kept.get(address);
  const isRecent = known && !isOutdated && Date.now() - known.readAt < KEPT_MS;
  if (isRecent) return /** @type {Promise<Reads[Path]>} */ (known.answer);
  const answer = read(path, query);
  kept.set(address, { readAt: Date.now(), answer });
  answer.catch(() => kept.delete(address));
  return answer;
}

/**
 * @template {keyof Writes} Path
 * @param {Path} path
 * @param {object | string} body a text is sent as it is
 * @param {Record<string, string>} [headers]
 * @returns {Promise<Writes[Path]>}
 */
export async function post(path, body, headers = {}) {
  const text = typeof body === "string" ? body : JSON.stringify(body);
  const options = { method: "POST", body: text, headers: { "content-type": "application/json", ...headers } };
  return (await call(path, options)).json();
}

/** A new idempotency key. */
export function newKey() {
  return `page-${crypto.getRandomValues(new Uint32Array(4)).join("-")}`;
}

/**
 * @param {object} request
 * @param {string} change its member `change` as a JSON text, because a browser reads the number 1.10 as 1.1
 * @returns {string} the whole request as JSON
 */
export function withChange(request, change) {
  return `${JSON.stringify(request).slice(0, -1)},"change":${change}}`;
}

/** The last request that got no clear answer. It keeps its key, so that a second try cannot make a second request. */
let unanswered = { body: "", key: "" };

/**
 * Sends a request.
 * @param {object} request
 * @param {string} [change] as for `withChange`
 * @returns {Promise<Partial<Pick<Admitted, "operation_id" | "notice"> & Pick<Proposed, "proposal_id">>>}
 */
export async function postRequest(request, change) {
  const body = change ? withChange(request, change) : JSON.stringify(request);
  if (body !== unanswered.body) unanswered = { body, key: newKey() };
  try {
    const answer = await post("requests", body, { "idempotency-key": unanswered.key });
    unanswered.body = "";
    return answer;
  } catch (error) {
    if (error instanceof Refusal && error.status >= 400 && error.status < 500) unanswered.body = "";
    throw error;
  }
}

/**
 * Gives an operator's order, as `POST /ops` takes it.
 * @param {Record<string, string>} event
 */
export async function order(event) {
  const answer = await post("ops", event);
  if (answer.outcome === "refused") throw new Refusal(409, sentence(answer.reason ?? ""));
}
