// The fields that say how long an access lasts.

import { element } from "muster/elements.js";
import { field, offerOptions, selectInput, textInput } from "muster/forms.js";
import { period } from "muster/words.js";

/** @import { Access, Rule } from "muster/answers.js" */

const USUAL_PERIODS_S = [1, 2, 4, 8, 24, 7 * 24, 30 * 24, 90 * 24, 365 * 24].map((hours) => hours * 3600);
const FIRST_PERIOD_S = 30 * 86_400;
/** @type {[string, string][]} */
const UNITS = [["60", "minutes"], ["3600", "hours"], ["86400", "days"]];

/** @param {{expires_at: string | null} | undefined} state of an access */
function secondsLeft(state) {
  return state?.expires_at ? (Date.parse(state.expires_at) - Date.now()) / 1000 : Infinity;
}

/** @param {{expires_at: string | null}} state of an access @param {number} seconds */
export function lastsLongerThan(state, seconds) {
  return seconds + 1 < secondsLeft(state);
}

/** In the reader's zone, as a field for a day has it. */
function today() {
  const now = new Date();
  return new Date(now.getTime() - now.getTimezoneOffset() * 60_000).toISOString().slice(0, 10);
}

export class Length {
  choice = selectInput("length");
  day = textInput("day", "", { type: "date", min: today() });
  count = textInput("count", "", { type: "number", min: "1", max: "9999", step: "1", inputmode: "numeric" });
  unit = selectInput("unit");
  dayField = field("Last day", this.day);
  otherFields = element("div", { class: "pair" }, field("Number", this.count), field("Unit", this.unit));
  fields = [field("How long", this.choice), this.otherFields, this.dayField];
  /** The access whose end the request replaces. @type {Access | undefined} */
  replaced;

  constructor() {
    offerOptions(this.unit, UNITS, "3600");
    this.choice.addEventListener("input", () => (this.choice.dataset.chosen = ""));
  }

  /**
   * Until the user chooses a length, the list has one that does not shorten the access.
   * @param {Rule[]} rules those that allow the chosen role
   * @param {Access | undefined} replaced
   */
  offer(rules, replaced) {
    this.replaced = replaced;
    const limits = rules.map((rule) => rule.longest_s ?? Infinity);
    const longest = Math.max(0, ...limits);
    const periods = [...new Set([...USUAL_PERIODS_S, ...limits])].filter((one) => one <= longest && one < Infinity);
    periods.sort((one, other) => one - other);

    /** @type {[string, string][]} */
    const options = periods.map((one) => [String(one), period(one) + (one === longest ? " (the longest)" : "")]);
    options.push(["other", "Another length"]);
    if (longest > 86_400) options.push(["day", "Until a day that I choose"]);
    if (longest === Infinity) options.push(["never", "No end"]);
    if (replaced) options.push(["keep", "Keep the present end"]);

    const usual = Math.min(FIRST_PERIOD_S, ...limits);
    const first = String(periods.find((one) => one >= usual && !(replaced && lastsLongerThan(replaced, one))) ?? "keep");
    offerOptions(this.choice, options, first);
    if (!("chosen" in this.choice.dataset)) this.choice.value = first;

    this.show(this.day, this.dayField, "day");
    this.show(this.count, this.otherFields, "other");
  }

  /** A disabled field does not stop the form. @param {HTMLInputElement} input @param {HTMLElement} part @param {string} choice */
  show(input, part, choice) {
    const isChosen = this.choice.value === choice;
    part.hidden = !isChosen;
    input.disabled = !isChosen;
    input.required = isChosen;
  }

  /** The length counts from the last approval. */
  isDuration() {
    return !["never", "keep", "day"].includes(this.choice.value);
  }

  hasNewEnd() {
    return !["never", "keep"].includes(this.choice.value);
  }

  endOfDay() {
    return new Date(`${this.day.value}T23:59:59`);
  }

  /** It is 0 while a field is empty, and negative for a day that is over. */
  seconds() {
    const choice = this.choice.value;
    if (choice === "never") return Infinity;
    if (choice === "keep") return secondsLeft(this.replaced);
    if (choice === "day") return this.day.value ? (this.endOfDay().getTime() - Date.now()) / 1000 : 0;
    return choice === "other" ? (this.count.validity.valid ? Number(this.count.value) : 0) * Number(this.unit.value) : Number(choice);
  }

  /** The member of the request that says when the access ends. */
  end() {
    if (this.isDuration()) return { duration_s: this.seconds() };
    if (this.choice.value === "keep") return {};
    return { expires_at: this.choice.value === "day" ? this.endOfDay().toJSON() : "never" };
  }
}
