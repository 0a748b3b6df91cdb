// Says that Muster has not read all commits of a branch, so a view may be out of date.

import { element, linked, time } from "muster/elements.js";
import { counted } from "muster/words.js";

/** @import { Behind } from "muster/answers.js" */

const NAMED_MAX = 5;

/** @param {Behind} behind */
function filesInWords({ file_count, files, has_unlisted }) {
  if (file_count === 0) return "";
  const named = files.slice(0, NAMED_MAX);
  const count = `${has_unlisted ? "at least " : ""}${counted(file_count, "file")}`;
  return named.length === 0 ? ` for ${count}` : ` for ${count}: ${named.join(", ")}${file_count > named.length ? ", and more" : ""}`;
}

/** @param {Behind[] | undefined} all */
export function behindNotices(all = []) {
  return all.map((behind) => element("p", { class: "notice" },
    element("strong", {}, `Muster has not read all commits of the partition ${behind.partition} since `, time(behind.since), "."),
    ` This view may be out of date${filesInWords(behind)}.`, behind.error && [" The last attempt failed: ", linked(behind.error)]));
}
