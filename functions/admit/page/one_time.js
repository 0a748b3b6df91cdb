// A view that needs several reads shows one time.

/** @typedef {{status: string, operation_id?: string | null, proposal_id?: string, batch_id?: string | null}} Entry */

/** The states of requests, proposals, batches and accesses that Muster or an approver will end. */
const PASSING = ["OPEN", "WAITING", "IN_BATCH", "FAILED", "RUNNING", "BLOCKED", "APPLYING", "REVOKING"];
/** In a busy queue, some request changes during each try. */
export const TRIES_MAX = 3;

/** @param {Entry} entry */
function stateOf({ status, operation_id, proposal_id, batch_id }) {
  return JSON.stringify([status, operation_id, proposal_id, batch_id]);
}

/**
 * Reads `rest` between two reads of `first`, and again if an entry has changed its state in between.
 * @template First, Rest
 * @param {() => Promise<First>} readFirst
 * @param {(first: First) => Entry[]} entriesOf
 * @param {(first: First) => Promise<Rest>} readRest
 * @returns {Promise<[First, Rest]>}
 */
export async function atOneTime(readFirst, entriesOf, readRest) {
  let first = await readFirst();
  for (let tries = 1; ; tries++) {
    const rest = await readRest(first);
    const passing = entriesOf(first).filter(({ status }) => PASSING.includes(status)).map(stateOf);
    if (passing.length === 0) return [first, rest];

    const again = await readFirst();
    const states = new Set(entriesOf(again).map(stateOf));
    if (passing.every((state) => states.has(state))) return [first, rest];
    if (tries === TRIES_MAX) return [again, await readRest(again)];
    first = again;
  }
}
