// Says that Muster has not read all commits of a branch, so a view may be out of date.

import { element, linked } from "muster/elements.js";

/** @import { Behind } from "muster/answers.js" */

/** @param {Behind[] | undefined} all */
export function behindNotices(all = []) {
  return all.map(({ warning = "" }) => element("p", { class: "notice" }, linked(warning)));
}
