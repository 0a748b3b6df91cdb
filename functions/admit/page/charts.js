// The last week as three numbers, as one small plot, and as a table.

import { duration, element, table } from "muster/elements.js";

/** @import { History } from "muster/answers.js" */

/** @typedef {History["days"][number]} Day */

const WIDTH = 420;
const HEIGHT = 104;
const LEFT = 44;
const FLOOR = 72;
const BAR_WIDTH = 20;
const BAR_HEIGHT = 58;
const SVG = "http://www.w3.org/2000/svg";

/**
 * @param {string} name
 * @param {Record<string, string | number>} attributes
 * @param {string} [text]
 */
function shape(name, attributes, text) {
  const made = document.createElementNS(SVG, name);
  for (const [key, value] of Object.entries(attributes)) made.setAttribute(key, String(value));
  if (text !== undefined) made.textContent = text;
  return made;
}

/** A withdrawn or replaced request has needed no pipeline of its own, so it does not count. @param {Day} day */
function requestsOf(day) {
  return day.merged + day.failed + day.rejected;
}

/** @param {Day} day */
function pipelinesOf(day) {
  return day.pipelines ?? 0;
}

/** @param {Day[]} days */
function plot(days) {
  const name = "Requests, pipelines and the median time to merge of each day. The table has the numbers.";
  const picture = shape("svg", { class: "chart", viewBox: `0 0 ${WIDTH} ${HEIGHT}`, role: "img", "aria-label": name });
  const top = Math.max(...days.map(requestsOf), ...days.map(pipelinesOf));
  /** @type {(x: number, y: number, text: string) => void} */
  const write = (x, y, text) => picture.append(shape("text", { x, y, "text-anchor": "middle" }, text));
  /** @type {(x: number, count: number, series: string) => void} */
  const bar = (x, count, series) => {
    if (count === 0) return;
    const height = Math.max(2, (count / top) * BAR_HEIGHT);
    picture.append(shape("rect", { x, y: FLOOR - height, width: BAR_WIDTH, height, rx: 2, class: series }));
    write(x + BAR_WIDTH / 2, FLOOR - height - 3, count.toLocaleString("en", { notation: "compact" }));
  };
  days.forEach((day, at) => {
    const middle = LEFT + ((at + 0.5) * (WIDTH - LEFT)) / days.length;
    bar(middle - BAR_WIDTH - 1, requestsOf(day), "requests");
    bar(middle + 1, pipelinesOf(day), "pipelines");
    write(middle, FLOOR + 14, new Date(day.day).toLocaleDateString("en", { weekday: "short", timeZone: "UTC" }));
    write(middle, FLOOR + 28, duration(day.median_merge_s).split(" ", 2).join(" ") || "–");
  });
  picture.append(shape("line", { x1: LEFT, x2: WIDTH, y1: FLOOR, y2: FLOOR }), shape("text", { x: 0, y: FLOOR + 28 }, "median"));
  return picture;
}

/** @param {History} history @returns {HTMLElement | null} nothing for a week without requests */
export function lastWeek({ days, complete, median_merge_s }) {
  const sum = (/** @type {(day: Day) => number} */ count) => days.reduce((all, day) => all + count(day), 0);
  if (sum(requestsOf) === 0) return null;
  /** @type {(value: string, name: string, series: string) => HTMLElement} */
  const figure = (value, name, series) => element("p", {}, element("strong", {}, value), " ", element("span", { class: series }, name));
  const lines = days.map((day) => [day.day, requestsOf(day), day.pipelines, duration(day.median_merge_s) || "none"]);
  return element("section", { class: "card week", "aria-label": "The last 7 days" },
    element("div", {}, element("h2", {}, "The last 7 days"), element("div", { class: "figures" },
      figure(sum(requestsOf).toLocaleString("en"), "requests", "requests"),
      days[0].pipelines !== undefined && figure(sum(pipelinesOf).toLocaleString("en"), "pipelines", "pipelines"),
      typeof median_merge_s === "number" && figure(duration(median_merge_s), "median time to merge", "")),
    !complete && element("p", { class: "quiet" }, "There are too many to count, so the first days lack some.")),
    plot(days),
    element("details", { id: "week" }, element("summary", { id: "week-as-table" }, "As a table"),
      table(["Day (UTC)", "Requests", "Pipelines", "Median time"], lines, "The last 7 days")));
}
