// The form that asks for an access, with what its rules allow. The server decides, and says which role would return.

import { accessEnd, accessState, afterwardsInWords } from "muster/accesses.js";
import { go } from "muster/address.js";
import { newKey, post, postRequest, read } from "muster/api.js";
import { element, panel, row, rows, time } from "muster/elements.js";
import { commentInput, field, offerOptions, selectInput, textInput, writingForm } from "muster/forms.js";
import { isMe, me } from "muster/header.js";
import { lastsLongerThan, Length } from "muster/lengths.js";
import { rulesOf } from "muster/offers.js";
import { allowsRole, approvalInWords, hasRolePattern, namedRoles, rolesInWords } from "muster/rules.js";
import { attributesInWords } from "muster/words.js";

/** @import { Access, Offer, ReturningAccess, Rule } from "muster/answers.js" */
/** @import { Part } from "muster/elements.js" */

/** What a person has in the target. `isSure`: without `access`, the person has none. @typedef {{access?: Access, isSure: boolean}} Held */

/** The form asks the server when the user has stopped typing for this time. */
const TYPING_MS = 300;

/** @param {string} name */
function checkbox(name) {
  return /** @type {HTMLInputElement} */ (element("input", { type: "checkbox", name }));
}

/** @param {{attributes: Record<string, unknown> | null} | undefined} access */
function roleOf(access) {
  return typeof access?.attributes?.role === "string" ? access.attributes.role : "";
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

/** @param {string} role @param {string[]} known */
function roleHint(role, known) {
  if (role === "" || known.includes(role)) return null;
  const others = known.length > 0 ? `It is none of ${known.slice(0, 8).join(", ")}.` : "Muster cannot show you the roles of this target.";
  return [`Check the spelling of the role ${role}. ${others}`];
}

export class AskForm {
  length = new Length();
  reason = commentInput("reason");
  emergency = checkbox("emergency");
  returns = checkbox("returns");
  returnsText = element("span", {});
  returnsField = element("label", { class: "check" }, this.returns, this.returnsText);
  outlook = element("p", { class: "outlook", "aria-live": "polite" });
  warnings = element("div", { class: "fields", "aria-live": "polite" });
  /** Shows what the chosen person has now. */
  present = element("div", {});
  /** By the name of another person. @type {Map<string, Held>} */
  held = new Map();
  /** By the JSON of a request: what would follow its end. @type {Map<string, ReturningAccess[] | undefined>} */
  returning = new Map();

  /**
   * @param {Offer} offer
   * @param {Access | undefined} own the caller's access to this target, if there is one
   * @param {string[]} inUse roles that persons have in this target
   */
  constructor(offer, own, inUse) {
    const rules = rulesOf(offer);
    this.offer = offer;
    this.rules = rules;
    this.own = own;
    this.existing = [...(offer.roles ?? []), ...inUse, roleOf(own), ...(own?.afterwards ?? []).map(roleOf)].filter(Boolean);
    this.known = [...new Set(rules.flatMap((rule) => namedRoles(rule, this.existing)))];

    this.subject = textInput("subject", rules.some((rule) => rule.for_self) ? me.person : "", { required: "", maxlength: "128" });
    this.role = hasRolePattern(offer) && !offer.roles ? textInput("role", roleOf(own), { list: "roles" }) : selectInput("role");
    const hint = this.known.length > 0 ? `such as ${this.known.slice(0, 5).join(", ")}` : [...new Set(rules.map(rolesInWords))].join(", ");
    this.roleField = field("Role", this.role, this.role instanceof HTMLInputElement && `(${hint})`);
    this.emergency.checked = rules.every((rule) => rule.break_glass);
    this.emergency.disabled = this.emergency.checked;
    this.returns.checked = true;

    this.form = writingForm([
      (!me.person || me.other_names !== undefined || rules.some((rule) => rule.for_others)) && field("Person", this.subject),
      rules.some((rule) => rule.break_glass) && element("label", { class: "check" }, this.emergency, "This is an emergency (break-glass)"),
      this.roleField, element("datalist", { id: "roles" }, this.known.map((value) => element("option", { value }))),
      ...this.length.fields, this.returnsField, field("Reason", this.reason, "(why the access is needed)"), this.outlook, this.warnings,
    ], [element("button", { class: "primary" }, "Send request")], () => this.send());

    this.subject.addEventListener("input", () => {
      const person = this.person();
      setTimeout(() => person === this.person() && this.readHeld(person), TYPING_MS);
    });
    this.form.addEventListener("input", () => this.follow());
    this.follow();
  }

  follow() {
    this.adapt();
    const request = JSON.stringify(this.request());
    setTimeout(() => request === JSON.stringify(this.request()) && this.readReturning(), TYPING_MS);
  }

  person() {
    return this.subject.value.trim();
  }

  /** Until the answer, and without the right to read it, the person may have any access. @param {string} person */
  async readHeld(person) {
    if (!person || isMe(person)) return;
    const page = await read("accesses", { subject: person, target: this.offer.target_key }).catch(() => null);
    if (!page) return;
    this.held.set(person, { access: page.accesses[0], isSure: !page.is_partial });
    this.follow();
  }

  /** @returns {Held} */
  heldNow() {
    return isMe(this.person()) ? { access: this.own, isSure: true } : this.held.get(this.person()) ?? { isSure: false };
  }

  /** The request only moves the end of the present role. */
  isExtension() {
    const { access } = this.heldNow();
    return Boolean(access?.expires_at) && this.role.value.trim() === roleOf(access);
  }

  mayReturn() {
    const { access, isSure } = this.heldNow();
    return access ? !this.isExtension() : !isSure;
  }

  returnsAfterwards() {
    return !this.returnsField.hidden && this.returns.checked;
  }

  /** Sends the request as a dry run, if the person has an access that might return. */
  async readReturning() {
    const request = this.request();
    const name = JSON.stringify(request);
    const left = this.length.seconds();
    if (this.returning.has(name) || !this.heldNow().access || left <= 0 || left === Infinity) return;

    this.returning.set(name, undefined);
    const item = { ...request, idempotency_key: newKey(), reason: "A dry run of the form" };
    const answer = await post("requests/batch", { requests: [item], dry_run: true }).catch(() => null);
    // A refusal may pass, so the next input asks again.
    if (!answer?.afterwards) return void this.returning.delete(name);
    this.returning.set(name, answer.afterwards);
    this.adapt();
  }

  /** What would follow the end of the request, if the server has said so. */
  afterwards() {
    return this.returning.get(JSON.stringify(this.request()));
  }

  /** @param {Rule[]} forPerson */
  offerRoles(forPerson) {
    const { role, offer } = this;
    const takesNone = !offer.needs_role && forPerson.some((rule) => allowsRole(rule, ""));
    role.required = role instanceof HTMLInputElement && forPerson.length > 0 && !takesNone;
    if (!(role instanceof HTMLSelectElement) || forPerson.length === 0) return;

    const roles = [...new Set(forPerson.flatMap((rule) => namedRoles(rule, [...(takesNone ? [""] : []), ...this.existing])))];
    offerOptions(role, roles.map((one) => [one, one || (offer.roles ? "The default role" : "No role")]), roleOf(this.heldNow().access));
    this.roleField.hidden = roles.every((one) => one === "");
  }

  showPresent() {
    const { access } = this.heldNow();
    const isOwn = isMe(this.person());
    const role = access ? roleOf(access) && ` as ${roleOf(access)}` : ", if there is one";
    this.returnsField.hidden = !this.mayReturn() || !this.length.hasNewEnd();
    this.returnsText.textContent = `Afterwards, return to ${isOwn ? "my" : "the"} present access${role}`;

    const line = access && row(attributesInWords(access.attributes) || "no role", [accessEnd(access)], accessState(access));
    this.present.replaceChildren(...(line ? [panel(isOwn ? "Your access now" : `What ${this.person()} has now`, null, rows([line]))] : []));
  }

  /** @param {Rule} rule */
  showEnd(rule) {
    const left = this.length.seconds();
    if (left <= 0 || left === Infinity) return;
    const start = rule.approvals > 0 && this.length.isDuration() ? "If it is approved now, it ends on " : "It ends on ";
    const states = this.afterwards() ?? [];
    this.outlook.append(element("span", {}, " ", start, time(new Date(Date.now() + left * 1000).toISOString()),
      states.length > 0 && [", then ", afterwardsInWords(states)], "."));
  }

  /** What the person would lose. @returns {Part[] | null} */
  loss() {
    const { access, isSure } = this.heldNow();
    const left = this.length.seconds();
    if (left <= 0 || left === Infinity || this.returnsAfterwards()) return null;
    if (!access) return isSure || !this.length.hasNewEnd() ? null : ["If the person has an access already, all of it ends then."];

    const returning = this.afterwards();
    if (access.afterwards && !returning?.length) {
      return [`This ${returning ? "takes" : "may take"} away what would return: `, afterwardsInWords(access.afterwards), "."];
    }
    const present = access.expires_at ? ["now ends on ", time(access.expires_at)] : ["now has no end"];
    return lastsLongerThan(access, left) ? [`This shortens ${isMe(this.person()) ? "your" : "the"} access. It `, ...present, "."] : null;
  }

  /** Why the form must not be sent with this length; empty if it may. */
  wrongLength() {
    const { access } = this.heldNow();
    const left = this.length.seconds();
    if (left < 0 && !this.length.day.disabled) return "This day is over. Choose a later one.";
    const endsEarlier = left > 0 && access?.afterwards && this.isExtension() && lastsLongerThan(access, left);
    return endsEarlier ? "This role lasts longer already. Choose a later end, or end the role in the list of accesses." : "";
  }

  /** Each step reads the choices that the step before has left: person, role, length. */
  adapt() {
    const person = this.person();
    const isOpen = (/** @type {Rule} */ rule) => (isMe(person) ? rule.for_self : rule.for_others);
    const forPerson = this.rules.filter((rule) => rule.break_glass === this.emergency.checked && isOpen(rule));
    this.offerRoles(forPerson);
    const role = this.role.value.trim();
    const forRole = forPerson.filter((rule) => allowsRole(rule, role));
    const keepsPresent = this.mayReturn() && this.returns.checked;
    this.length.offer(forRole.length > 0 ? forRole : this.rules, keepsPresent ? undefined : this.heldNow().access);
    this.showPresent();

    const rule = forRole.find((one) => this.length.seconds() <= (one.longest_s ?? Infinity));
    const possible = rule ? [rule] : forPerson;
    this.reason.required = this.emergency.checked || (possible.length > 0 && possible.every((one) => one.needs_reason));

    const wrongLength = this.wrongLength();
    this.length.choice.setCustomValidity(this.length.day.disabled ? wrongLength : "");
    this.length.day.setCustomValidity(wrongLength);
    const lacksRole = this.role.required && role === "";
    this.outlook.textContent = wrongLength || (lacksRole ? "Name a role." : prediction(forPerson, forRole, rule, person));
    if (rule && !wrongLength && !lacksRole) this.showEnd(rule);

    const warnings = [forRole.length > 0 && roleHint(role, this.known), !wrongLength && this.loss()];
    this.warnings.replaceChildren(...warnings.flatMap((parts) => (parts ? [element("p", { class: "notice" }, parts)] : [])));
    this.warnings.hidden = !this.warnings.hasChildNodes();
  }

  /** Without its reason. */
  request() {
    const chosen = this.role.value.trim();
    const { access } = this.heldNow();
    // New attributes replace all old ones, so the others are sent again.
    const attributes = chosen || access?.attributes?.role ? { ...access?.attributes, role: chosen || null } : undefined;
    return {
      action: "grant", subject_id: this.person(), target_key: this.offer.target_key, attributes, ...this.length.end(),
      temporary: this.returnsAfterwards() || undefined, break_glass: this.emergency.checked || undefined,
    };
  }

  async send() {
    const answer = await postRequest({ ...this.request(), reason: this.reason.value.trim() || undefined });
    go(answer.operation_id ? `#/request/${answer.operation_id}` : `#/proposals/${answer.proposal_id}`);
  }
}
