// Whether the peer answers. While it does not, the page says so and holds forms back, because the
// browser would replace the page, and what is typed in it, with an error page.
//
// The event "peer" on the document, with {isAway} as `detail`, tells when it goes away or is back.

export const RETRY_MS = 2000;
export const PATIENCE_MS = 15_000;
export const POLL_PATH = "/-/poll"; // not that of the stream, which a proxy may refuse
const LATE_MS = 4000; // a sleeping computer refuses nothing: it is only silent
const PROXY_FAULTS = [502, 503, 504];

// Safari has it from version 16.
AbortSignal.timeout ??= (duration_ms) => {
  const controller = new AbortController();
  setTimeout(() => controller.abort(), duration_ms);
  return controller.signal;
};

const isDevice = "device" in document.documentElement.dataset;
// On a device, somebody else may have signed in since this page was loaded. So its requests say
// whose page it is, and the peer refuses those of another person.
export const owner = isDevice && document.querySelector("script[data-owner]")?.dataset.owner;
export const ownerHeaders = owner ? { "page-owner": owner } : {};
// For requests that cannot have headers.
export const withOwner = (path) => (owner ? `${path}${path.includes("?") ? "&" : "?"}page-owner=${owner}` : path);
const strip = document.querySelector("[data-peer]");
export let isAway = false;
let held = null; // the submit event of a form that waits for the peer
let isPassing = false;
let answerCount = 0;
let retry = null;

// Like fetch, but returns null if the peer does not answer, or only its reverse proxy does.
// It tells the time, because a device's clock can confirm that a deadline has passed.
export async function ask(path, options) {
  const headers = { ...options?.headers, ...ownerHeaders, "browser-time": Date.now() };
  const response = await fetch(path, { ...options, headers }).catch(() => null);
  if (isDevice && response?.status === 401) return leave();
  return PROXY_FAULTS.includes(response?.status) ? null : response;
}

// Clears what this page's owner has on a device, once their session has ended. Never resolves.
function leave() {
  const forget = () => {
    sessionStorage.clear();
    for (const key of Object.keys(localStorage)) if (key.includes(owner ?? "")) localStorage.removeItem(key);
  };
  // Other modules store their drafts on these events, so this runs after them.
  addEventListener("pagehide", forget);
  addEventListener("visibilitychange", forget);
  document.body.hidden = true;
  document.title = "Lichen";
  location.replace("/");
  return new Promise(() => {});
}

// Asks for a sign of life, and returns it or null. Without one, it keeps asking.
export async function probe() {
  const before = answerCount;
  const isSilent = () => answerCount === before; // a later probe may overtake this one
  const late = setTimeout(() => isSilent() && tell(true), LATE_MS);
  const response = await ask(POLL_PATH, { method: "HEAD", cache: "no-store", signal: AbortSignal.timeout(PATIENCE_MS) });
  clearTimeout(late);
  if (response) {
    answerCount += 1;
    tell(false);
    pass();
  } else if (isSilent()) {
    tell(true);
    clearTimeout(retry);
    retry = setTimeout(probe, RETRY_MS);
  }
  return response;
}

function tell(isAwayNow) {
  if (isAwayNow === isAway) return;
  isAway = isAwayNow;
  show();
  if (!isAway) setTimeout(() => isAway || strip?.replaceChildren(), 3 * RETRY_MS);
  document.dispatchEvent(new CustomEvent("peer", { detail: { isAway } }));
}

function show() {
  if (isAway && held) strip?.replaceChildren(document.getElementById("unsent").content.cloneNode(true));
  else strip?.replaceChildren(isAway ? strip.dataset.gone : strip.dataset.back);
  strip?.classList.toggle("back", !isAway);
}

function pass() {
  const { target, submitter } = held ?? {};
  held = null;
  isPassing = true;
  target?.requestSubmit(submitter);
  isPassing = false;
}

function release() {
  if (!held || !isAway) return;
  held = null;
  show();
}

// On the peer's own computer a connection never goes silent, so `isAway` is current without a probe.
addEventListener("submit", (event) => {
  if (isPassing || !(isDevice || isAway) || event.target.getAttribute("method") === "dialog") return;
  probe();
  if (event.defaultPrevented) return; // a script sends it
  event.preventDefault();
  held = event;
  if (isAway) show();
});
addEventListener("input", release);
addEventListener("click", (event) => {
  if (event.target.closest("[data-peer] button")) return release();
  const link = event.target.closest("a[href]:not([href^='#'], [target])");
  const isPlain = !(event.defaultPrevented || event.ctrlKey || event.metaKey || event.shiftKey);
  if (!isDevice || !isAway || !isPlain || link?.origin !== location.origin) return;
  event.preventDefault(); // it would lead to the error page as well
  probe();
});
