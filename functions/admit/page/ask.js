// Asking for access: the choice of a target, and the form with what its rules allow. The server decides; this only predicts.

import { accessEnd, accessState } from "muster/accesses.js";
import { go } from "muster/address.js";
import { postRequest, read, readSeldom } from "muster/api.js";
import { element, empty, link, panel, row, rows, screenOf, time } from "muster/elements.js";
import { commentInput, field, textInput, writingForm } from "muster/forms.js";
import { isMe, me } from "muster/header.js";
import { askAddress, findOffers, mayAsk, nameSearch, rulesOf } from "muster/offers.js";
import { repositoryOf } from "muster/titles.js";
import { approversInWords, areEnough, attributesInWords, period } from "muster/words.js";

/** @import { Access, Offer, Rule } from "muster/answers.js" */

const USUAL_PERIODS_S = [1, 4, 8, 24, 7 * 24, 30 * 24, 90 * 24, 365 * 24].map((hours) => hours * 3600);
const FIRST_PERIOD_S = 30 * 86_400;

/** @param {Rule} rule @param {string} role empty for none */
function allowsRole(rule, role) {
  const form = (/** @type {string} */ pattern) =>
    new RegExp(`^${pattern.replace(/[.+?^${}()|[\]\\]/g, "\\$&").replaceAll("*", ".*")}$`, "u");
  return rule.roles.length === 0 ? role === "" : rule.roles.some((pattern) => form(pattern).test(role));
}

/** The roles of a rule, with the existing ones in place of its patterns. @param {Rule} rule @param {string[]} existing */
function namedRoles(rule, existing) {
  return [...new Set([...rule.roles.filter((one) => !one.includes("*")), ...existing.filter((one) => allowsRole(rule, one))])];
}

/** @param {Rule} rule @returns {string} */
function rolesInWords(rule) {
  return rule.roles.includes("*") ? "any role" : rule.roles.join(", ") || "no role";
}

/** @param {Rule} rule @param {string} subject @returns {string} */
function approvalInWords(rule, subject) {
  if (rule.break_glass) return "In an emergency, no approval is needed. Muster tells the approvers.";
  const others = rule.approvers.filter((name) => !isMe(name) && name.toLowerCase() !== subject.toLowerCase());
  if (!areEnough(rule.approvals, others)) return "The rule has too few other approvers, so Muster refuses the request.";
  return approversInWords(rule.approvals, others);
}

/** @param {Rule[]} usual the rules that are not for an emergency @returns {string} */
function needOfApproval(usual) {
  if (usual.length === 0) return "only in an emergency";
  if (usual.every((rule) => rule.approvals > 0)) return "needs approval";
  if (usual.some((rule) => rule.approvals > 0)) return "may need approval";
  return "no approval";
}

/** @param {Offer} offer */
function offerRow(offer) {
  const usual = rulesOf(offer).filter((rule) => !rule.break_glass);
  const rules = usual.length > 0 ? usual : rulesOf(offer);
  const roles = new Set(rules.flatMap((rule) => rolesInWords(rule).split(", ")));
  return row(link(askAddress(offer.target_key), offer.target_key), [repositoryOf(offer), [...roles].join(", "), needOfApproval(usual)]);
}

/** @param {URLSearchParams} query */
export async function offersView(query) {
  const { offers, named, more } = await findOffers(query, mayAsk);
  const none = query.get("search")
    ? "You may ask for no known target with this text in its name."
    : "There is no known target that you may ask for. Search for a name, or ask an operator.";
  return screenOf("Ask for access", null, nameSearch("#/ask", "Target", query), rows(offers.map(offerRow), none), more,
    named && mayAsk(named)
      && element("p", {}, link(askAddress(named.target_key), `Ask for a new target with the exact name ${named.target_key}`)));
}

/**
 * Gives a list new options. The choice stays if it is still there.
 * @param {HTMLSelectElement} select
 * @param {[string, string][]} options value and text
 * @param {string} otherwise
 */
function offerOptions(select, options, otherwise) {
  if (options.map(([value]) => value).join("\n") === [...select.options].map((option) => option.value).join("\n")) return;
  const chosen = select.options.length > 0 && options.some(([value]) => value === select.value) ? select.value : otherwise;
  if (chosen !== select.value) delete select.dataset.chosen;
  select.replaceChildren(...options.map(([value, text]) =>
    element("option", value === chosen ? { value, selected: "" } : { value }, text)));
}

/**
 * Until the user chooses a length, the list has one that does not shorten the access.
 * @param {HTMLSelectElement} select
 * @param {Rule[]} rules those that allow the chosen role
 * @param {Access | undefined} replaced the access whose end the request replaces
 */
function offerPeriods(select, rules, replaced) {
  const limits = rules.map((rule) => rule.longest_s ?? Infinity);
  const longest = Math.max(0, ...limits);
  const periods = [...new Set([...USUAL_PERIODS_S, ...limits])].filter((one) => one <= longest && one < Infinity);
  periods.sort((one, other) => one - other);
  /** @type {[string, string][]} */
  const options = periods.map((one) => [String(one), period(one) + (one === longest ? " (the longest)" : "")]);
  if (longest > 86_400) options.push(["day", "Until a day that I choose"]);
  if (longest === Infinity) options.push(["never", "No end"]);
  if (replaced) options.push(["keep", "Keep the present end"]);
  const usual = Math.min(FIRST_PERIOD_S, ...limits);
  const first = String(periods.find((one) => one >= usual && !(replaced && lastsLongerThan(replaced, one))) ?? "keep");
  offerOptions(select, options, first);
  if (!("chosen" in select.dataset)) select.value = first;
}

/**
 * Predicts who must approve. The first rule that fits decides, as on the server.
 * @param {Rule[]} forPerson the rules that are open to the person
 * @param {Rule[]} forRole those of them that allow the role
 * @param {Rule | undefined} rule the first of those that allows the length
 * @param {string} subject
 */
function prediction(forPerson, forRole, rule, subject) {
  if (forPerson.length === 0) return "No rule allows this for this person.";
  if (forRole.length === 0) return "No rule allows this role.";
  return rule ? approvalInWords(rule, subject) : "No rule allows this length of time.";
}

/** @param {Access | undefined} access */
function secondsLeft(access) {
  return access?.expires_at ? (Date.parse(access.expires_at) - Date.now()) / 1000 : Infinity;
}

/** @param {Access} access @param {number} seconds */
function lastsLongerThan(access, seconds) {
  return seconds + 1 < secondsLeft(access);
}

/** @param {Offer} offer */
function hasRolePattern(offer) {
  return rulesOf(offer).some((rule) => rule.roles.some((one) => one.includes("*")));
}

/**
 * @param {Offer} offer
 * @param {Access | undefined} current the caller's own access to this target, if there is one
 * @param {string[]} inUse roles that persons have in this target
 */
function askForm(offer, current, inUse) {
  const rules = rulesOf(offer);
  const checkbox = (/** @type {string} */ name) => /** @type {HTMLInputElement} */ (element("input", { type: "checkbox", name }));
  const list = (/** @type {string} */ name) => /** @type {HTMLSelectElement} */ (element("select", { name }));
  const ownRole = typeof current?.attributes?.role === "string" ? current.attributes.role : "";
  const subject = textInput("subject", rules.some((rule) => rule.for_self) ? me.person : "", { required: "", maxlength: "128" });
  const existing = [...(offer.roles ?? []), ...inUse, ownRole].filter(Boolean);
  const role = hasRolePattern(offer) && !offer.roles ? textInput("role", ownRole, { list: "roles" }) : list("role");
  const known = [...new Set(rules.flatMap((rule) => namedRoles(rule, existing)))];
  const suggestions = element("datalist", { id: "roles" }, known.map((value) => element("option", { value })));
  const length = list("length");
  const day = textInput("day", "", { type: "date" });
  const reason = commentInput("reason");
  const emergency = checkbox("emergency");
  const returns = checkbox("returns");
  const isAlwaysEmergency = rules.every((rule) => rule.break_glass);
  emergency.checked = isAlwaysEmergency;
  emergency.disabled = isAlwaysEmergency;
  returns.checked = true;
  const hint = known.length > 0 ? `such as ${known.slice(0, 5).join(", ")}` : [...new Set(rules.map(rolesInWords))].join(", ");
  const roleField = field("Role", role, role instanceof HTMLInputElement && `(${hint})`);
  const dayField = field("Last day", day);
  const returnsField = element("label", { class: "check" }, returns,
    `Afterwards, return to my present access${ownRole && ` as ${ownRole}`}`);
  const outlook = element("p", { class: "outlook", "aria-live": "polite" });
  const warning = element("p", { class: "notice", "aria-live": "polite" });
  const reasonField = field("Reason", reason);
  const reasonHint = element("small", {});
  reasonField.firstElementChild?.append(reasonHint);
  const endOfDay = () => new Date(`${day.value}T23:59:59`);
  /** The caller's access, if the request is for the caller. */
  const ownAccess = () => (isMe(subject.value.trim()) ? current : undefined);
  const returnsAfterwards = () => !returnsField.hidden && returns.checked;

  /** The chosen length; 0 while the last day is missing. */
  function seconds() {
    if (length.value === "never") return Infinity;
    if (length.value === "keep") return secondsLeft(current);
    if (length.value !== "day") return Number(length.value);
    return day.value ? (endOfDay().getTime() - Date.now()) / 1000 : 0;
  }

  /** The member of the request that says when the access ends. */
  function end() {
    if (length.value === "never") return { expires_at: "never" };
    if (length.value === "keep") return {};
    return length.value === "day" ? { expires_at: endOfDay().toISOString() } : { duration_s: Number(length.value) };
  }

  /** @param {Rule[]} forPerson */
  function offerRoles(forPerson) {
    if (!(role instanceof HTMLSelectElement) || forPerson.length === 0) return;
    const roles = [...new Set(forPerson.flatMap((rule) => namedRoles(rule, ["", ...existing])))];
    offerOptions(role, roles.map((one) => [one, one || (offer.roles ? "The default role" : "No role")]), ownRole);
    roleField.hidden = roles.every((one) => one === "");
  }

  /** Whether the present access can return after the new one. An extension only moves the end. */
  function mayReturn() {
    const own = ownAccess();
    return own !== undefined && !(own.expires_at && role.value.trim() === ownRole);
  }

  /** @param {Rule | undefined} rule */
  function showNeededFields(rule) {
    const needsDay = length.value === "day";
    day.required = needsDay;
    dayField.hidden = !needsDay;
    returnsField.hidden = !mayReturn() || ["never", "keep"].includes(length.value);
    reason.required = emergency.checked || Boolean(rule?.needs_reason);
    reasonHint.textContent = reason.required ? " (required: why the access is needed)" : " (why the access is needed)";
  }

  /** @param {Rule | undefined} rule */
  function showEnd(rule) {
    const own = ownAccess();
    const left = seconds();
    const start = rule?.approvals && Number(length.value) ? "If it is approved now, it ends on " : "It ends on ";
    if (left > 0 && left < Infinity) outlook.append(" ", start, time(new Date(Date.now() + left * 1000).toISOString()) ?? "", ".");
    warning.hidden = !(own && left > 0 && lastsLongerThan(own, left) && !returnsAfterwards());
    const present = own?.expires_at ? ["now ends on ", time(own.expires_at) ?? ""] : ["now has no end"];
    warning.replaceChildren(...(warning.hidden ? [] : ["This shortens your access. It ", ...present, "."]));
  }

  /** Each step reads the choices that the step before has left: person, role, length. */
  function adapt() {
    const person = subject.value.trim();
    const forPerson = rules.filter((rule) => rule.break_glass === emergency.checked && (isMe(person) ? rule.for_self : rule.for_others));
    offerRoles(forPerson);
    const forRole = forPerson.filter((rule) => allowsRole(rule, role.value.trim()));
    offerPeriods(length, forRole.length > 0 ? forRole : rules, mayReturn() && returns.checked ? undefined : ownAccess());
    const rule = forRole.find((one) => seconds() <= (one.longest_s ?? Infinity));
    showNeededFields(rule);
    outlook.textContent = prediction(forPerson, forRole, rule, person);
    showEnd(rule);
  }

  const form = writingForm([
    (!me.person || me.other_names !== undefined || rules.some((rule) => rule.for_others)) && field("Person", subject),
    rules.some((rule) => rule.break_glass) && element("label", { class: "check" }, emergency, "This is an emergency (break-glass)"),
    roleField, suggestions, field("How long", length), dayField, returnsField, reasonField, outlook, warning,
  ], [element("button", { class: "primary" }, "Send request")], async () => {
    const chosen = role.value.trim();
    const own = ownAccess();
    // New attributes replace all old ones, so the others are sent again.
    const attributes = chosen || own?.attributes?.role ? { ...own?.attributes, role: chosen || null } : undefined;
    const answer = await postRequest({
      action: "grant", subject_id: subject.value.trim(), target_key: offer.target_key, attributes, ...end(),
      reason: reason.value.trim() || undefined, temporary: returnsAfterwards() || undefined, break_glass: emergency.checked || undefined,
    });
    const isExtension = own !== undefined && !mayReturn() && !lastsLongerThan(own, seconds());
    const otherwise = isExtension
      ? "Only the end moves. If an earlier role was to return, it returns then."
      : "At the end, all access to this target ends.";
    const atEnd = returnsAfterwards() ? "At the end, the earlier access returns." : otherwise;
    const done = ["Muster has your request.", answer.notice && atEnd].filter(Boolean).join(" ");
    go(answer.operation_id ? `#/request/${answer.operation_id}` : `#/proposals/${answer.proposal_id}`, done);
  });
  length.addEventListener("input", () => (length.dataset.chosen = ""));
  form.addEventListener("input", adapt);
  adapt();
  return form;
}

/** @param {string} target */
export async function askView(target) {
  const [{ offers: [offer] }, own] = await Promise.all([
    read("offers", { target }), me.person ? read("accesses", { subject: me.person, target }) : null,
  ]);
  const title = `Ask for ${offer?.target_key ?? target}`;
  if (!offer || !mayAsk(offer)) {
    const others = link("#/ask", "Show the targets that you may ask for");
    const why = offer?.is_owner && !offer.is_closed
      ? "You are an approver of this target, and cannot approve your own request. No rule with enough other approvers allows you to ask. "
      : "No rule allows you to ask for this target, or it is closed, or no file has it. ";
    return screenOf(title, null, empty(why, others));
  }
  const current = own?.accesses[0];
  const visible = hasRolePattern(offer) ? (await readSeldom("accesses", { target, limit: "100" })).accesses : [];
  const inUse = visible.map((access) => access.attributes?.role).filter((role) => typeof role === "string");
  const roles = (/** @type {Rule} */ rule) => (offer.roles && namedRoles(rule, offer.roles).join(", ")) || rolesInWords(rule);
  const allowed = rulesOf(offer).map((rule) =>
    row(roles(rule), [rule.longest_s ? `up to ${period(rule.longest_s)}` : "for any time", approvalInWords(rule, "")]));
  return screenOf(title, null, element("div", { class: "columns uneven" },
    panel("Your request", null, element("div", { class: "card" }, askForm(offer, current, inUse))),
    element("div", {},
      current && panel("Your access now", null,
        rows([row(attributesInWords(current.attributes) || "no role", [accessEnd(current)], accessState(current))])),
      panel("What you may ask for", null, rows(allowed)))));
}
