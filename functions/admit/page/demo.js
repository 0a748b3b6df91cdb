// What only a demo with samples has: a switch between persons, and a burst of deploys.

import { go, shownView } from "muster/address.js";
import { newKey, post, read, ROOT, signedInToken, TOKEN } from "muster/api.js";
import { element } from "muster/elements.js";
import { button } from "muster/forms.js";
import { showProblem, underway } from "muster/notices.js";
import { SETTINGS } from "muster/sign_in.js";

/** `crates/servers/src/samples/files.yaml` has their files. */
const SERVICES = ["accounts", "catalog", "checkout", "gateway", "shipping"];
const BROKEN = "checkout";
/** The deploys to production come while the first batch runs, so that the visitor sees requests that wait. */
const LATER_MS = 1_500;
let isSending = false;

/** The reader chooses a person. The person's name is the token, and the first person needs none. */
export function showPersons() {
  const persons = SETTINGS.persons ?? [];
  if (persons.length === 0) return;
  const chosen = persons.find(({ sub }) => sub === signedInToken());
  if (!chosen) sessionStorage.removeItem(TOKEN);
  const buttons = persons.map((person) => button(person.part, { "aria-pressed": String(person === (chosen ?? persons[0])) }, () => {
    sessionStorage.setItem(TOKEN, person.sub);
    // Only the view of one thing stays. Otherwise each person begins at their own view.
    const { id, query } = shownView();
    if (!id && query.size === 0) history.replaceState(null, "", ROOT);
    location.reload();
  }));
  document.querySelector("header")?.before(element("aside", { class: "persons buttons", "aria-label": "Demo" }, "View as", buttons));
}

/** Sends the next version of each service. @param {string[]} environments @param {string[]} services */
async function deploy(environments, services) {
  const values = (await read("values", { search: "/overlays/" })).rows.flatMap((row) => row.values);
  const requests = services.map((service) => {
    const paths = environments.map((environment) => `apps/${service}/overlays/${environment}/kustomization.yaml`);
    const present = values.find((value) => value?.path === paths[0]);
    const [, major = "1", minor = "0"] = (present?.waiting.at(-1) ?? present)?.value?.match(/^(\d+)\.(\d+)/) ?? [];
    const version = `${major}.${Number(minor) + 1}.0${service === BROKEN ? "-broken" : ""}`;
    const edits = paths.map((path) => ({ path, at: ["images", { name: `registry.example.com/${service}` }, "newTag"], set: version }));
    return { idempotency_key: newKey(), action: "change", subject_id: `${service}-${environments.at(-1)}`, change: { edits } };
  });
  const { results } = await post("requests/batch", { requests });
  return results.flatMap(({ request }, at) => (request ? [{ ...request, name: services[at] }] : []));
}

async function sendBurst() {
  if (isSending) return;
  isSending = true;
  try {
    const sent = await deploy(["dev", "staging"], SERVICES);
    go(location.hash, underway(`The burst has a broken image of ${BROKEN}. Muster finds it, and merges the other deploys.`, sent));
    await new Promise((done) => setTimeout(done, LATER_MS));
    await deploy(["production"], SERVICES.filter((service) => service !== BROKEN));
  } catch (error) {
    showProblem(error);
  } finally {
    isSending = false;
  }
}

export function burstButton() {
  return Boolean(SETTINGS.persons?.length) && button("Send a burst with one bad change", { id: "burst", class: "primary" }, sendBurst);
}
