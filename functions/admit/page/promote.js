// Promoting services: the server plans the changes, and the page sends exactly those that it has shown.

import { newKey, post, Refusal, withChange } from "muster/api.js";
import { arrow, valueList } from "muster/changes.js";
import { element } from "muster/elements.js";
import { button, confirmThen, field, showDialog, textInput, watchUser } from "muster/forms.js";
import { showProblem, underway } from "muster/notices.js";
import { problemInWords } from "muster/problems.js";
import { sentence } from "muster/words.js";

/** @import { PromotedService } from "muster/answers.js" */
/** @import { Notice } from "muster/notices.js" */

/**
 * The members of the action `plan_promotion`.
 * @typedef {{target_key: string, from: string, to: string, services: string[]} & Overruled} Wanted
 * @typedef {{unapplied?: boolean, rolled_back?: boolean, other_image?: boolean, anyway?: boolean}} Overruled
 */

/** The services in one call, which has a time limit. By default, a round takes as many. */
const STEP = 100;

/** The states that a person can overrule, each with the member that does so. */
const OVERRULE = [
  { state: "unapplied", member: "unapplied", text: "Include what is not applied…" },
  { state: "rolled_back", member: "rolled_back", text: "Include what was rolled back…" },
  { state: "other_image", member: "other_image", text: "Include what has another image…" },
  { state: "doubtful", member: "anyway", text: "Include what is doubtful…" },
];

/** @param {Wanted} wanted @returns {Promise<PromotedService[]>} */
async function readPlan(wanted) {
  const answer = await post("ops", { action: "plan_promotion", ...wanted });
  if (answer.outcome !== "done") throw new Refusal(409, sentence(answer.reason ?? "Muster has no plan"));
  return answer.services ?? [];
}

/** @param {PromotedService} planned @param {string} from @param {HTMLElement | undefined} box only if it can be sent */
function serviceLine({ service, state, reason, values, notes, left_behind, doubts = [] }, from, box) {
  const same = left_behind ? "Muster has nothing to copy" : `it has the versions of ${from} already`;
  const name = element("strong", {}, service);
  const changes = values.map((value) => element("div", { title: `${value.path} ${value.key}` },
    values.length > 1 && element("span", { class: "quiet" }, value.key, " "), arrow(value)));
  return element("li", { "aria-label": service },
    element("div", { class: "heading" }, box ? element("label", { class: "check" }, box, name) : name, element("div", {}, changes)),
    !box && element("div", { class: "quiet" }, `Not promoted: ${reason ?? same}.`),
    state !== "doubtful" && doubts.map(({ message }) => element("div", { class: "wait" }, `Warning: ${message}.`)),
    notes.map((note) => element("div", { class: "wait" }, note)));
}

/** A service that can be sent. It keeps its key, so a second try sends nothing twice. @param {PromotedService} planned */
function offersOf({ service, request }) {
  if (!request) return [];
  const box = /** @type {HTMLInputElement} */ (element("input", { type: "checkbox", checked: "" }));
  return [{ service, request, box, key: newKey() }];
}

/**
 * One call admits many changes, so they share a round.
 * @param {ReturnType<typeof offersOf>} offers
 * @param {string} reason
 * @returns {Promise<Notice>} what has happened
 */
async function send(offers, reason) {
  const chosen = offers.filter(({ box }) => box.checked);
  if (chosen.length === 0) throw new Error("Choose a service.");

  const items = chosen.map(({ key, request: { subject_id, target_key, change } }) => withChange(
    { idempotency_key: key, action: "change", subject_id, target_key, sequence_of_place: true, reason: reason || undefined }, change));
  const results = [];
  for (let start = 0; start < items.length; start += STEP) {
    const answer = await post("requests/batch", `{"requests":[${items.slice(start, start + STEP).join(",")}]}`).catch((error) => {
      if (start === 0) throw error;
      throw new Error(`Muster has answered for only ${start} of ${items.length} services. A second try sends none twice. ${error.message}`);
    });
    results.push(...answer.results);
  }

  const waiting = [];
  const proposed = [];
  const refusals = [];
  const followed = [];
  for (const [at, { service, box }] of chosen.entries()) {
    const { request, http_status, problem } = results[at];
    if (!request) {
      refusals.push(`Not sent: ${service}. ${problemInWords(http_status, problem ?? null)}`);
      continue;
    }
    box.checked = false;
    box.disabled = true;
    followed.push({ ...request, name: service });
    if ("operation_id" in request && request.operation_id) waiting.push(service);
    else proposed.push(service);
  }

  const sent = [
    ...(waiting.length > 0 ? [`Waiting for the merge: ${waiting.join(", ")}.`] : []),
    ...(proposed.length > 0 ? [`Waiting for approval: ${proposed.join(", ")}.`] : []),
  ];
  if (refusals.length > 0) throw new Error([...sent, ...refusals].join("\n"));
  return underway(sent.join(" "), followed);
}

/** @param {Wanted} wanted */
async function confirmPlan(wanted) {
  const isLate = watchUser();
  let services;
  try {
    services = await readPlan(wanted);
  } catch (error) {
    if (isLate()) return;
    return showProblem(error);
  }
  if (isLate()) return;

  const offers = services.flatMap(offersOf);
  const boxes = new Map(offers.map(({ service, box }) => [service, box]));
  const lines = services.map((planned) => serviceLine(planned, wanted.from, boxes.get(planned.service)));
  const values = services.flatMap((planned) => planned.values);
  const files = values.length > 0 && element("details", {}, element("summary", {}, "Files and keys"), valueList(values));
  const parts = [element("ul", { class: "box promoted" }, lines), files];
  const overruling = OVERRULE.filter(({ state }) => services.some((planned) => planned.state === state)).map(({ member, text }) =>
    element("div", {}, button(text, { class: "danger" }, () => {
      document.querySelector("dialog")?.close();
      confirmPlan({ ...wanted, [member]: true });
    })));

  if (offers.length === 0) {
    const close = element("div", {}, button("Close", {}, () => dialog.close()));
    const dialog = showDialog("Nothing to promote", element("div", { class: "fields" }, parts, overruling, close));
    return;
  }
  const reason = textInput("reason", "", { maxlength: "1000" });
  const effect = element("p", {}, "Rules, holds and freezes apply to each service.");
  confirmThen(`Promote from ${wanted.from} to ${wanted.to}?`, [...parts, ...overruling, effect, field("Reason", reason, "(optional)")],
    "Promote", () => send(offers, reason.value.trim()));
}

/** @param {Wanted} wanted with one service */
export function promoteButton(wanted) {
  return button("Promote…", { "aria-label": `Promote: ${wanted.services[0]} to ${wanted.to}` }, () => confirmPlan(wanted));
}

/**
 * A button for each pair of environments in which several services can go. Its plan also names the stopped ones, with their reasons.
 * @param {{wanted: Wanted, isStopped: boolean}[]} each with one service
 */
export function promoteAllButtons(each) {
  /** @type {Map<string, {wanted: Wanted, stopped: Set<string>}>} */
  const pairs = new Map();
  for (const { wanted, isStopped } of each) {
    const pair = JSON.stringify([wanted.target_key, wanted.from, wanted.to]);
    const known = pairs.get(pair);
    const services = [...new Set([...(known?.wanted.services ?? []), ...wanted.services])];
    const stopped = new Set([...(known?.stopped ?? []), ...(isStopped ? wanted.services : [])]);
    pairs.set(pair, { wanted: { ...wanted, services }, stopped });
  }

  return [...pairs].flatMap(([pair, { wanted, stopped }]) => {
    const count = wanted.services.length - stopped.size;
    const text = `Promote ${count} services from ${wanted.from} to ${wanted.to}…`;
    return count > 1 ? [button(text, { id: `promote-${pair}`, class: "primary" }, () => confirmPlan(wanted))] : [];
  });
}
