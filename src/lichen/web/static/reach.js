// Whether the peer answers. While it does not, the page says what it knows and holds forms back,
// because the browser would replace the page, and what is typed in it, with an error page.
// The strip [data-peer] of web/reach.html has the texts for these states:
//
//   here      it answers
//   slow      an answer is late; requests and links go on
//   offline   a request has failed, and the browser says that it has no network
//   gone      a request has failed, has stood still for too long, or only a proxy has answered
//   stopped   the host answers that the peer does not run
//   out       only on Android: the session has ended, as it does when the peer starts again
//
// In the last four the peer is away. The event "peer" on the document, with {isAway} as `detail`,
// tells when it goes away or is back.
//
// One form waits at a time, and is given up only if the user agrees. Once they type again, it waits
// for a tap: its answer would replace the page in the middle of a word. A form with data-tap waits
// in the outbox instead, as soon as the peer is not here.

import { submit } from "./compat.js";
import { markWaiting } from "./leaving.js";
import { unlessLeaving } from "./navigation.js";
import { KEPT_PREFIX, hasCopy } from "./offline_copy.js";
import { lock, owner as pageOwner } from "./outbox_store.js";
import { canKeep, discardStopped, hasWaiting, keepTap } from "./outbox_taps.js";
import { POLL_PATH, failureState, isFromProxy, isSelfSigned, request } from "./requests.js";
import { noteSent, noteUnanswered, takeUnanswered, textsOf } from "./sent_form.js";
import { keepSteady } from "./steady.js";
import { endArrived } from "./unsent_notes.js";

export { PATIENCE_MS, POLL_PATH, noteProgress } from "./requests.js";
export const RETRY_MS = 2000;
const LATE_MS = 4000;
const BACK_MS = 6000; // how long the page says that the peer is back
const TEXT_FIELDS = "textarea, input:not([type=checkbox], [type=radio], [type=file], [type=search], [readonly])";

const isDevice = "device" in document.documentElement.dataset;
const isKept = "kept" in document.documentElement.dataset;
// Whether a link leads to a page of ours while the peer is away, and not to the browser's error page.
const hasFallback = () => hasCopy || isKept;
// On a device, somebody else may have signed in since this page was loaded. So its requests say
// whose page it is, and the peer refuses those of another person.
export const owner = (isDevice || location.protocol === "https:") && pageOwner;
export const ownerHeaders = owner ? { "page-owner": owner } : {};
// For requests that cannot have headers.
export const withOwner = (path) => (owner ? `${path}${path.includes("?") ? "&" : "?"}page-owner=${owner}` : path);
const strip = document.querySelector("[data-peer]");
export let isAway = false;
let state = "here";
let held = null; // {form, button, unmark, needsTap} of a form that waits for the peer
let isUnanswered = false; // whether the page warns about the last form
let isLinkBlocked = false; // whether the user has tried to open another page in this state
let isJustBack = false;
let isSendingHeld = false;
let answerCount = 0;
let retry = null;

// Like `request` of requests.js, but also returns null if only a proxy answers, or the peer does not run.
export async function ask(path, options) {
  const response = await send(path, options);
  return stateAfter(response) === "here" ? response : null;
}

// Sends a request as the page's owner. It includes the time, because a device's clock can confirm that a
// deadline has passed.
async function send(path, options) {
  const headers = { ...options?.headers, ...ownerHeaders, "browser-time": Date.now() };
  const response = await request(path, { ...options, headers });
  return isDevice && response?.status === 401 ? endSession() : response;
}

function stateAfter(response) {
  if (!response || isFromProxy(response)) return isDevice ? failureState() : "gone";
  if (response.status === 401 && strip?.dataset.out) return "out";
  return response.status === 503 && !response.headers.has("outbox-result") ? "stopped" : "here";
}

// Clears the drafts and kept pages of this page's owner, once their session has ended. Never resolves.
// The next page clears the rest: only that knows whether somebody else has signed in.
function endSession() {
  // Other modules store their drafts on these events, so this runs after them.
  addEventListener("pagehide", forgetDrafts);
  addEventListener("visibilitychange", forgetDrafts);
  document.body.hidden = true;
  document.title = "Lichen";
  const cleared = Promise.allSettled([lock(), window.caches?.delete(KEPT_PREFIX + owner)]);
  // A form that signs out must get its response, which empties the browser's cache.
  cleared.then(() => unlessLeaving(() => location.replace("/")));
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

// Asks the peer for a sign of life, updates the state, and returns the response or null. Without a response
// it keeps asking. With one, it sends the form that waits.
export async function probe() {
  const countBefore = answerCount;
  const isSilent = () => answerCount === countBefore; // a later probe may overtake this one
  const late = setTimeout(() => isSilent() && noteLate(), LATE_MS);
  const response = await send(POLL_PATH, { method: "HEAD", cache: "no-store" });
  clearTimeout(late);
  if (stateAfter(response) === "here") {
    answerCount += 1;
    setState("here");
    sendHeld();
    return response;
  }
  if (isSilent()) {
    setState(stateAfter(response));
    clearTimeout(retry);
    retry = setTimeout(probe, RETRY_MS);
  }
  return null;
}

// On the peer's own computer there is no line that could be slow.
function noteLate() {
  if (!isDevice) setState("gone");
  else if (state !== "gone") setState("slow");
}

function setState(newState) {
  if (newState === state) return;
  const wasAway = isAway;
  state = newState;
  isLinkBlocked = false;
  isAway = !["here", "slow"].includes(state);
  isJustBack = state === "here" && wasAway;
  if (isJustBack) setTimeout(endJustBack, BACK_MS);
  if (state !== "here" && held && canKeep(held.form)) moveHeldToOutbox();
  show();
  if (isAway !== wasAway) document.dispatchEvent(new CustomEvent("peer", { detail: { isAway } }));
}

function endJustBack() {
  isJustBack = false;
  show();
}

// Returns the id of the template that the strip shows, or null if it shows only the state's text.
function noticeId() {
  if (state === "out") return null; // a form that waits here will not be sent
  if (held?.needsTap) return "form-paused";
  if (held && state !== "here") return "form-waiting";
  if (isUnanswered) return "form-unanswered";
  return state === "gone" && isLinkBlocked && isSelfSigned ? "link-blocked" : null;
}

function stateText() {
  if (state === "here" && !isJustBack) return "";
  if (isAway && document.querySelector("[data-drafts-of]")) return `${strip.dataset[state]} ${strip.dataset.later}`;
  const fields = isAway ? [...document.querySelectorAll(TEXT_FIELDS)] : [];
  const canType = fields.some((field) => field.offsetParent && !field.closest("details:not([open])"));
  return canType ? `${strip.dataset[state]} ${strip.dataset.typed}` : strip.dataset[state];
}

function show() {
  if (!strip) return;
  const id = noticeId();
  const content = id ? document.getElementById(id).content.cloneNode(true) : new Text(stateText());
  if (id === "link-blocked") content.querySelector("[data-state]").append(strip.dataset.gone);
  if (content.textContent !== strip.textContent) strip.replaceChildren(content); // or it is read out again
  strip.classList.toggle("back", !id && state === "here");
  makeRoom();
}

// The strip must not cover the heading. Further down, the text that is being read stays where it is.
function makeRoom() {
  const bar = strip.parentElement;
  const height = getComputedStyle(strip).position === "static" ? 0 : strip.offsetHeight;
  if (!height && !bar.hasAttribute("style")) return;
  const pageTop = () => bar.nextElementSibling.getBoundingClientRect().top;
  keepSteady(() => {
    const topBefore = pageTop();
    bar.style.setProperty("--strip-height", `${height}px`);
    const moved = pageTop() - topBefore;
    if (moved && scrollY > 0) scrollBy(0, moved);
  });
}

if (strip) addEventListener("resize", () => strip.textContent && makeRoom());

// Makes a submitted form the one that waits for the peer. It replaces another only if the user agrees.
function hold({ target: form, submitter: button }) {
  const isOther = held && (held.form !== form || held.button !== button);
  if (isOther && strip && !confirm(strip.dataset.instead)) return;
  held?.unmark();
  held = { form, button, unmark: markWaiting(form, button, release), needsTap: false };
  isUnanswered = false;
  show();
}

function release() {
  held?.unmark();
  held = null;
  show();
}

function moveHeldToOutbox() {
  const { form, button } = held;
  release();
  keepTap(form, button);
}

// Puts a form with data-tap into the outbox if the peer is not here, or an earlier tap on the same form
// waits, which it must not overtake.
function checkTap(event) {
  const { target: form, submitter } = event;
  if (isSendingHeld || event.defaultPrevented || !canKeep(form)) return;
  discardStopped(form);
  if (state === "here" && !hasWaiting(form)) return;
  event.preventDefault();
  keepTap(form, submitter);
}

function setNeedsTap(needsTap) {
  if (!held) return;
  held.needsTap = needsTap;
  show();
}

function sendHeld() {
  if (!held || held.needsTap) return;
  const { form, button } = held;
  release();
  if (!form.isConnected) {
    form.hidden = true; // a live update has replaced it
    document.body.append(form);
  }
  isSendingHeld = true;
  addEventListener("submit", noteDeparture); // after all listeners that may stop it
  submit(form, button); // if this fails, no later form is held
  removeEventListener("submit", noteDeparture);
  isSendingHeld = false;
}

// Notes a form that is really being sent, so that the next page can tell whether it got its answer.
function noteDeparture({ target: form, submitter, defaultPrevented }) {
  const texts = !defaultPrevented && textsOf(form, submitter);
  if (!texts) return;
  noteSent(form, owner, texts);
  submitter?.setAttribute("aria-busy", "true");
  addEventListener("pagehide", () => submitter?.removeAttribute("aria-busy"), { once: true });
}

function warnIfUnanswered() {
  isUnanswered = takeUnanswered(owner);
  show();
}

// Returns whether the peer has received the form with this id of a note.
async function hasArrived(id) {
  const response = await ask(POLL_PATH, { method: "HEAD", cache: "no-store", headers: { "form-note": id } });
  return response?.headers.get("form-note") === id;
}

// On a device, stops a link that would fail, or else tells worker.js if the peer is unlikely to answer it.
function checkLink(event) {
  const link = event.target.closest("a[href]:not([href^='#'], [target])");
  const isPlain = !(event.defaultPrevented || event.ctrlKey || event.metaKey || event.shiftKey);
  if (!isDevice || !isPlain || link?.origin !== location.origin) return;
  if (isAway && !hasFallback() && state !== "stopped") {
    isLinkBlocked = true;
    show();
    probe();
    event.preventDefault(); // it would lead to the browser's error page
    return;
  }
  noteUnanswered();
  if (state !== "here" || isKept) navigator.serviceWorker?.controller?.postMessage({ isAway: true });
}

document.addEventListener("submit", checkTap);
// On the peer's own computer a connection never goes silent, so `isAway` is current without a probe.
addEventListener("submit", (event) => {
  if (isSendingHeld || !(isDevice || isAway || held) || event.target.getAttribute("method") === "dialog") return;
  probe().catch(sendHeld);
  if (event.defaultPrevented) return; // a script sends it
  hold(event);
  event.preventDefault();
});
addEventListener("input", () => setNeedsTap(true));
addEventListener("click", checkLink);
addEventListener("pageshow", ({ persisted }) => persisted && warnIfUnanswered());
strip?.addEventListener("click", ({ target }) => {
  if (!target.matches("button")) return;
  isUnanswered = false;
  if (target.value !== "send") return release();
  setNeedsTap(false);
  probe().catch(sendHeld);
});
document.documentElement.setAttribute("data-holds-forms", ""); // until now, fallback.js has noted taps
warnIfUnanswered();
if (pageOwner) endArrived(hasArrived);
