// The open tabs of this page share their sign-in. The token is stored only in these tabs, so it ends with the last one.

import { call, ROOT, signedInToken, TOKEN } from "muster/api.js";

const tabs = new BroadcastChannel(`muster ${ROOT}`);
/** Called when another tab has sent its token. @type {(() => void) | null} */
let waiting = null;

tabs.addEventListener("message", (/** @type {MessageEvent<{asks?: true, token?: string, signsOut?: true}>} */ { data }) => {
  const token = signedInToken();
  if (data.asks && token) tabs.postMessage({ token });
  if (data.token && waiting && !token) take(data.token);
  if (data.signsOut && token) forget();
});

/** A hidden tab does not notice that its token has expired. So only a token that the server accepts is taken. @param {string} token */
async function take(token) {
  const isAccepted = await call("me", { headers: { authorization: `Bearer ${token}` } }).then(() => true, () => false);
  if (!isAccepted || !waiting || signedInToken()) return;
  sessionStorage.setItem(TOKEN, token);
  waiting();
  waiting = null;
}

function forget() {
  sessionStorage.removeItem(TOKEN);
  history.replaceState(null, "", ROOT);
  location.reload();
}

/** @param {() => void} signedIn is called if another tab has a token */
export function askOtherTabs(signedIn) {
  waiting = signedIn;
  tabs.postMessage({ asks: true });
}

/** All tabs forget the token, and load the page again. The session at the sign-in service continues. */
export function signOut() {
  tabs.postMessage({ signsOut: true });
  forget();
}
