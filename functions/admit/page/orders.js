// What an operator does from the page: stop and continue the rounds of a partition.

import { order } from "muster/api.js";
import { element } from "muster/elements.js";
import { button, confirmThen, field, textInput } from "muster/forms.js";
import { me } from "muster/header.js";
import { succeeded } from "muster/notices.js";

/** @import { Partition } from "muster/answers.js" */

/** @param {Partition} partition @returns {Node | null} nothing if this server takes no orders from the caller */
export function pauseOrResume(partition) {
  if (!(me.is_operator || me.invokes_functions) || partition.closed_at) return null;
  const verb = partition.paused ? "Resume" : "Pause";
  return button(`${verb} rounds…`, { id: `order-${partition.partition}` }, () => {
    const reason = textInput("reason", "", { required: "", maxlength: "255" });
    const effect = !partition.paused && element("p", {}, "Requests wait until the rounds are resumed. The active batch continues.");
    confirmThen(`${verb} the rounds of ${partition.partition}`, [effect, field("Reason", reason, "(for the audit)")], verb, async () => {
      await order({ action: verb.toLowerCase(), partition: partition.partition, reason: reason.value.trim() });
      return succeeded(`You have ${verb.toLowerCase()}d the rounds of ${partition.partition}.`);
    });
  });
}
