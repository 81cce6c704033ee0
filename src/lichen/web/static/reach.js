// Whether the peer answers. While it does not, the page says what it knows and holds forms back,
// because the browser would replace the page, and what is typed in it, with an error page.
//
//   here      it answers
//   slow      an answer is late; requests and links go on
//   offline   a request has failed, and the browser says that it has no network
//   gone      a request has failed, has stood still for too long, or only a proxy has answered
//   stopped   the host answers that the peer does not run
//
// In the last three the peer is away. The event "peer" on the document, with {isAway} as `detail`,
// tells when it goes away or is back.

import { submit } from "./compat.js";
import { hasCopy } from "./offline_copy.js";
import { lock, owner as pageOwner } from "./outbox_store.js";
import { POLL_PATH, failureState, isFromProxy, request } from "./requests.js";

export { PATIENCE_MS, POLL_PATH, noteProgress } from "./requests.js";
export const RETRY_MS = 2000;
const LATE_MS = 4000;
const BACK_MS = 6000; // how long the page says that the peer is back

const isDevice = "device" in document.documentElement.dataset;
// On a device, somebody else may have signed in since this page was loaded. So its requests say
// whose page it is, and the peer refuses those of another person.
export const owner = (isDevice || location.protocol === "https:") && pageOwner;
export const ownerHeaders = owner ? { "page-owner": owner } : {};
// For requests that cannot have headers.
export const withOwner = (path) => (owner ? `${path}${path.includes("?") ? "&" : "?"}page-owner=${owner}` : path);
const strip = document.querySelector("[data-peer]");
export let isAway = false;
let state = "here";
let held = null; // the submit event of a form that waits for the peer
let isPassing = false;
let answerCount = 0;
let retry = null;

// Like `request`, but also returns null if only a proxy answers, or the peer does not run.
export async function ask(path, options) {
  const response = await send(path, options);
  return stateAfter(response) === "here" ? response : null;
}

// It tells the time, because a device's clock can confirm that a deadline has passed.
async function send(path, options) {
  const headers = { ...options?.headers, ...ownerHeaders, "browser-time": Date.now() };
  const response = await request(path, { ...options, headers });
  return isDevice && response?.status === 401 ? leave() : response;
}

function stateAfter(response) {
  if (!response || isFromProxy(response)) return isDevice ? failureState() : "gone";
  return response.status === 503 && !response.headers.has("outbox-result") ? "stopped" : "here";
}

// Clears the drafts of this page's owner, once their session has ended. Never resolves.
// The next page clears the rest: only that knows whether somebody else has signed in.
function leave() {
  // Other modules store their drafts on these events, so this runs after them.
  addEventListener("pagehide", forgetDrafts);
  addEventListener("visibilitychange", forgetDrafts);
  document.body.hidden = true;
  document.title = "Lichen";
  lock().finally(() => location.replace("/"));
  return new Promise(() => {});
}

function forgetDrafts() {
  try {
    sessionStorage.clear();
    for (const key of Object.keys(localStorage)) if (key.includes(owner ?? "")) localStorage.removeItem(key);
  } catch {
    // The storage is forbidden, so it has none.
  }
}

// Asks for a sign of life, and returns it or null. Without one, it keeps asking.
export async function probe() {
  const before = answerCount;
  const isSilent = () => answerCount === before; // a later probe may overtake this one
  const late = setTimeout(() => isSilent() && tellLate(), LATE_MS);
  const response = await send(POLL_PATH, { method: "HEAD", cache: "no-store" });
  clearTimeout(late);
  if (stateAfter(response) === "here") {
    answerCount += 1;
    tell("here");
    pass();
    return response;
  }
  if (isSilent()) {
    tell(stateAfter(response));
    clearTimeout(retry);
    retry = setTimeout(probe, RETRY_MS);
  }
  return null;
}

// On the peer's own computer there is no line that could be slow.
function tellLate() {
  if (!isDevice) tell("gone");
  else if (state !== "gone") tell("slow");
}

function tell(next) {
  if (next === state) return;
  const wasAway = isAway;
  state = next;
  isAway = !["here", "slow"].includes(state);
  if (state === "here" && !wasAway) strip?.replaceChildren();
  else show();
  if (state === "here") setTimeout(() => state === "here" && strip?.replaceChildren(), BACK_MS);
  if (isAway !== wasAway) document.dispatchEvent(new CustomEvent("peer", { detail: { isAway } }));
}

function show() {
  if (!strip) return;
  const text = strip.dataset[state];
  if (held && state !== "here") {
    const notice = document.getElementById("unsent").content.cloneNode(true);
    notice.firstElementChild.prepend(`${text} `);
    strip.replaceChildren(notice);
  } else strip.replaceChildren(isAway ? `${text} ${strip.dataset.typed}` : text);
  strip.classList.toggle("back", state === "here");
}

function pass() {
  if (!held) return;
  const { target, submitter } = held;
  held = null;
  isPassing = true;
  submit(target, submitter); // if this fails, no later form is held
  isPassing = false;
}

function release() {
  if (!held || state === "here") return;
  held = null;
  show();
}

// On the peer's own computer a connection never goes silent, so `isAway` is current without a probe.
addEventListener("submit", (event) => {
  if (isPassing || !(isDevice || isAway) || event.target.getAttribute("method") === "dialog") return;
  probe().catch(pass);
  if (event.defaultPrevented) return; // a script sends it
  event.preventDefault();
  held = event;
  if (state !== "here") show();
});
addEventListener("input", release);
addEventListener("click", (event) => {
  if (event.target.closest("[data-peer] button")) return release();
  const link = event.target.closest("a[href]:not([href^='#'], [target])");
  const isPlain = !(event.defaultPrevented || event.ctrlKey || event.metaKey || event.shiftKey);
  if (!isDevice || !isAway || !isPlain || link?.origin !== location.origin) return;
  if (hasCopy || state === "stopped") return; // one of Lichen's pages says more
  probe();
  event.preventDefault(); // it would lead to the browser's error page
});
