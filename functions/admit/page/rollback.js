// Rolling a value back, holding it, and ending its hold.

import { Refusal, call, post, postRequest, read } from "muster/api.js";
import { valueList } from "muster/changes.js";
import { element } from "muster/elements.js";
import { button, confirmThen, field, showDialog, textInput, watchUser } from "muster/forms.js";
import { failed, showProblem, succeeded, underway } from "muster/notices.js";
import { approversInWords } from "muster/words.js";

/** @import { HistoryEntry, Hold, PresentValue, Request } from "muster/answers.js" */
/** @import { Reading } from "muster/problems.js" */

/** So many characters of a value fit a button. */
const SHORT_VALUE = 16;
const UNDO = "Undo the rollback";
const UNDO_HELD = "Undo the held change";
/** What a commit by hand can have meant. @type {Record<string, string>} */
const READINGS = {
  undo_commit: "It was a mistake: undo it", go_further: "It was a rollback: go further", keep: "It was a rollback: hold it",
};

/** @param {PresentValue} value */
function nameOf({ path, key }) {
  return `${path} ${key}`.trim();
}

/** @param {PresentValue} value */
function queryOf({ path, key, target_key }) {
  return { path, key, target: target_key };
}

/** The trial has added the name of an image to the history, so a new plan has it. */
class IncompletePlan extends Refusal {}

/**
 * Lets the server read the target branch. In an outage of the forge, a hold must still begin, so only a rejection is thrown.
 * @param {{target_key?: string, path?: string, key?: string, change?: string}} members of the action `try_rollback`
 * @returns {Promise<string[] | null>} the doubts, which a person can accept; `null` if the branch was not read
 */
async function tried(members) {
  const answer = await post("ops", { action: "try_rollback", ...members }).catch(() => null);
  if (answer?.outcome !== "done") return null;
  if (answer.plan_again) throw new IncompletePlan(409, `Nothing was sent: ${answer.rejection}.`);
  const doubts = (answer.doubts ?? []).map(({ message }) => `${message}.`);
  if (answer.rejection && doubts.length === 0) throw new Refusal(409, `Nothing was sent: ${answer.rejection}.`);
  return doubts;
}

/**
 * Why a plan no longer fits. Its dialog then ends, and the view shows the present values.
 * @param {{target_key?: string, change?: string}} plan
 * @param {string[]} accepted doubts
 * @param {boolean} isHold the server's sentence would speak of a rollback
 */
async function newObstacle(plan, accepted, isHold) {
  try {
    const later = (await tried(plan))?.find((doubt) => !accepted.includes(doubt));
    return later && `Nothing was sent: ${later}`;
  } catch (error) {
    if (!(error instanceof Refusal)) throw error;
    return isHold ? "Nothing is held, because the key has changed while the dialog was open. Check its present value." : error.message;
  }
}

/** It edits the text, because a reader of JSON would turn `1.10` into `1.1`. @param {string} change */
function acceptingDoubts(change) {
  return change.replace("{", '{"anyway":true,');
}

/** If the history has no earlier value of the key, the server looks for one in Git. @param {Record<string, string>} query */
async function readPlan(query) {
  const file = { target_key: query.target, path: query.path };
  if (query.path) await tried(file);
  try {
    return await read("values/rollback", query);
  } catch (error) {
    const isMissing = error instanceof Refusal && error.status === 404;
    if (isMissing && query.key && await tried({ ...file, key: query.key })) return read("values/rollback", query);
    throw error;
  }
}

/** @param {Reading[]} readings @param {Record<string, string>} query */
function chooseReading(readings, query) {
  const choices = readings.map(({ meaning, key, to, values }) => element("div", { class: "side fields" }, valueList(values),
    button(`${READINGS[meaning] ?? meaning}…`, {}, () => {
      dialog.close();
      confirmPlan(meaning === "keep" ? "Hold" : "Roll back", { ...query, key: key ?? query.key, to });
    })));
  const dialog = showDialog("What did the commit mean?", element("div", { class: "fields" },
    element("p", {}, "A person's commit has returned this key to an earlier value."), choices,
    element("div", {}, button("Cancel", {}, () => dialog.close()))));
}

/**
 * Shows the change that the server has planned, and sends exactly that change with a hold.
 * @param {string} wanted the verb of the button
 * @param {Record<string, string>} query of `GET /values/rollback`
 * @returns {Promise<void>}
 */
async function confirmPlan(wanted, query, isFirstPlan = true) {
  const isLate = watchUser();
  let plan;
  let doubts;
  try {
    plan = await readPlan(query);
    doubts = await tried({ target_key: plan.target_key, change: plan.change });
  } catch (error) {
    if (isLate()) return;
    if (error instanceof IncompletePlan && isFirstPlan) return confirmPlan(wanted, query, false);
    if (error instanceof Refusal && error.problem?.readings) return chooseReading(error.problem.readings, query);
    return showProblem(error);
  }
  if (isLate()) return;
  const { values, subject_id, target_key, change, approval, passed_over = [], environments = [] } = plan;
  const notes = passed_over.map((one) => `This passes over ${one.key} ${one.new ?? "(not shown)"}, which failed to apply.`);
  if (environments.length > 0) notes.push(`The file is shared, so this changes ${environments.join(", ")}.`);
  const verb = plan.undoes_rollback ? UNDO : wanted;
  if (verb === UNDO) notes.push("This brings back the value that a rollback has taken away.");
  if (!doubts) notes.push("Muster could not check whether the target branch still has these values.");
  const shown = [valueList(values), ...notes.map((note) => element("p", { class: "notice" }, note))];
  const accepted = doubts ?? [];
  if (accepted.length > 0) {
    const box = element("input", { type: "checkbox", required: "" });
    shown.push(...accepted.map((doubt) => element("p", { class: "notice bad" }, doubt)),
      element("label", { class: "check" }, box, `${verb} anyway`));
  }
  const reason = textInput("reason", "", { required: "", maxlength: "1000" });
  const effect = element("p", {}, approval && `${approversInWords(approval.needed, approval.approvers)} `,
    Boolean(approval?.needed) && "Nothing is held until then. ",
    "The change goes first in the queue. Until the hold ends, Muster rejects other changes of these keys, also those that wait now.",
    verb !== "Hold" && " A waiting promotion of the present version ends too.");
  confirmThen(`${verb}?`, [...shown, effect, field("Reason", reason, "(jobs that the hold stops show it)")], verb, async () => {
    const request = { action: "change", subject_id, target_key, hold: true, sequence_of_place: true, reason: reason.value.trim() };
    // A deploy may have merged while the dialog was open.
    const obstacle = doubts && await newObstacle({ target_key, change }, accepted, verb === "Hold");
    if (obstacle) return failed(obstacle);
    const answer = await postRequest(request, accepted.length > 0 ? acceptingDoubts(change) : change);
    const waits = "The change waits for its merge. Its hold stays if its pipeline fails, but ends if it is rejected.";
    return underway(answer.operation_id ? waits : "The request waits for approval.", [{ ...answer, name: "the change with your hold" }]);
  });
}

/** @param {PresentValue} value @param {boolean} [undoesHold] it would bring back the value that a hold has replaced */
export function rollbackButton(value, undoesHold) {
  const verb = undoesHold ? UNDO_HELD : "Roll back";
  return button(`${verb}…`, { class: "danger", "aria-label": `${verb}: ${nameOf(value)}` }, () => confirmPlan(verb, queryOf(value)));
}

/** @param {PresentValue} value @param {HistoryEntry} entry an earlier change @param {boolean} wasRolledBack */
export function returnButton(value, entry, wasRolledBack) {
  const to = entry.new ?? `commit:${entry.merge_sha}`;
  const text = wasRolledBack ? UNDO : `Return to ${to.length <= SHORT_VALUE ? to : "this value"}`;
  const attributes = { id: `return-${entry.operation_id ?? entry.at}-${value.key}`, "aria-label": `${text}: ${nameOf(value)}` };
  return button(`${text}…`, attributes, () => confirmPlan(wasRolledBack ? UNDO : "Roll back", { ...queryOf(value), to }));
}

/**
 * Nothing unless the server has a plan for it.
 * @param {Request} request
 * @param {boolean} isHeld a person can also roll back with `muster set --hold`, to a value that the history lacks
 */
export async function undoButton({ status, action, operation_id }, isHeld) {
  if (status !== "MERGED" || action !== "change") return null;
  const query = { request: operation_id };
  const plan = await read("values/rollback", query).catch(() => null);
  const otherwise = isHeld ? UNDO_HELD : "Roll back";
  const verb = plan?.undoes_rollback ? UNDO : otherwise;
  return plan && button(`${verb}…`, { id: "undo", class: "danger" }, () => confirmPlan(verb, query));
}

/** @param {PresentValue} value */
export function holdButton(value) {
  return button("Hold…", { "aria-label": `Hold: ${nameOf(value)}` }, () =>
    confirmPlan("Hold", { ...queryOf(value), to: String(value.value) }));
}

/** Nothing unless the caller can release all its holds. @param {PresentValue} value */
export function releaseButton(value) {
  const { holds } = value;
  return holds.length > 0 && holds.every((hold) => hold.may_release)
    && releasing(nameOf(value), value, holds.map((hold) => hold.operation_id), [...new Set(holds.flatMap((hold) => hold.also_holds))]);
}

/** @param {Hold} hold @param {Hold[]} all the same request can hold keys in other files */
export function releaseHoldButton(hold, all) {
  const name = (/** @type {Hold} */ { path, keys }) => `${path} ${keys.join(", ")}`.trim();
  const others = all.filter((one) => one !== hold && one.operation_id === hold.operation_id);
  return hold.may_release !== false && releasing(name(hold), hold, [hold.operation_id], others.map(name));
}

/**
 * @param {string} name
 * @param {{path: string, partition?: string}} file
 * @param {string[]} ids of the holds
 * @param {string[]} others what they also hold
 */
function releasing(name, { path, partition }, ids, others) {
  return button("End the hold…", { "aria-label": `End the hold: ${name}` }, () => {
    const reason = textInput("reason", "", { maxlength: "1000" });
    confirmThen("End the hold?", [
      element("p", {}, `Jobs can then change ${name} again. Those that the hold has stopped do not run again by themselves.`),
      others.length > 0 && element("p", { class: "notice" }, `This also ends the hold of ${others.join(", ")}.`),
      field("Reason", reason, "(optional; for the audit)"),
    ], "End the hold", async () => {
      const query = new URLSearchParams({ reason: reason.value.trim() });
      /** @type {Hold[]} */
      const ended = [];
      for (const id of ids) {
        const answer = await call(`holds/${id}?${query}`, { method: "DELETE" });
        ended.push(...(await answer.json()).holds);
      }
      const kept = ended.flatMap((hold) => (hold.overrides ?? []).map(({ key, shared_path }) =>
        ` ${hold.path} keeps ${key}, so ${shared_path ?? "the shared file"} no longer reaches ${hold.name}.` +
        " To inherit it again, remove that key."));
      const left = (await read("holds")).holds.filter((one) => one.path === path && one.partition === partition);
      const stay = left.map((one) => ` Another hold stays: ${one.holder} holds ${one.keys.join(", ") || "the file"}.`);
      return succeeded(`This hold of ${name} has ended.${kept.join("")}${stay.join("")}`);
    });
  });
}
