// The offline page, web/offline.html. It stands at the address of the page that was wanted, and reloads once
// the peer answers. The notice #reach has a text for "trying", and for the states of reach.js that apply.

import { unlessLeaving } from "./navigation.js";
import { POLL_PATH, failureState, isFromProxy, request } from "./requests.js";
import "./sent_form.js"; // this may be the page that follows a form

const RETRY_MS = 3000;
const RETRY_MS_MAX = 60_000;
const LATE_MS = 1000;

const notice = document.getElementById("reach");
const reloadCount = history.state?.reloadCount ?? 0;
let attempt = null;
let timer = null;

function show(state) {
  const text = notice.dataset[state];
  if (notice.textContent !== text) notice.textContent = text; // a screen reader would repeat it
}

function stop() {
  clearTimeout(timer);
  attempt?.abort();
}

async function check() {
  attempt = new AbortController();
  const { signal } = attempt;
  const response = await request(POLL_PATH, { method: "HEAD", cache: "no-store", signal });
  if (signal.aborted) return;
  clearTimeout(timer);
  if (response && !isFromProxy(response)) {
    show("trying");
    // A proxy may fail for this page alone, so the pauses grow.
    const pauseMs = Math.min(reloadCount * RETRY_MS, RETRY_MS_MAX);
    timer = setTimeout(unlessLeaving, pauseMs, () => reload(reloadCount + 1));
  } else {
    show(failureState());
    if (!document.hidden) timer = setTimeout(check, RETRY_MS);
  }
}

function checkNow() {
  stop();
  timer = setTimeout(show, LATE_MS, "slow");
  check();
}

// Loads the wanted page; `count` is the number of automatic attempts so far. If the address is that of a
// download, this page stays. So nothing is tried after this.
function reload(count) {
  stop();
  removeEventListener("online", checkNow);
  document.removeEventListener("visibilitychange", checkNow);
  show("trying");
  history.replaceState({ reloadCount: count }, "");
  // The message tells worker.js not to give up on this request.
  navigator.serviceWorker?.controller?.postMessage({ retry: location.pathname });
  if (location.pathname === "/-/offline") location.replace("/");
  else location.reload();
}

// The browser scrolls to where the wanted page was left, on a busy phone even after loading.
const RESTORE_MS = 3000;
const toTop = () => scrollTo(0, 0);
const allowScrolling = () => removeEventListener("scroll", toTop);
toTop();
addEventListener("scroll", toTop);
for (const name of ["pointerdown", "wheel", "keydown"]) addEventListener(name, allowScrolling);
addEventListener("load", () => requestAnimationFrame(() => setTimeout(allowScrolling, RESTORE_MS)));

document.getElementById("retry").addEventListener("click", () => reload(0));
addEventListener("online", checkNow);
document.addEventListener("visibilitychange", checkNow);
checkNow();
