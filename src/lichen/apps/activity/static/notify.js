// Desktop notifications, if they are turned on in this browser.
//
// A background tab has no live connection, so it polls the peer. All tabs
// share one cursor into the log, and take turns, so that no notification is repeated.

import { owner, ownerHeaders } from "../reach.js";

const ASK_MS = 10_000;
const KEY = `lichen-notify:${document.querySelector("script[data-owner]").dataset.owner}`;

function record() {
  try {
    return JSON.parse(localStorage.getItem(KEY));
  } catch {
    return null; // the browser blocks storage for this site
  }
}

function state() {
  // Phones show notifications only through a service worker; see push.js.
  if (!("Notification" in window && navigator.locks) || /Android|iPhone|iPad/.test(navigator.userAgent))
    return "unable";
  if (Notification.permission === "denied") return "denied";
  return Notification.permission === "granted" && record() ? "on" : "off";
}

function showState() {
  for (const element of document.querySelectorAll("[data-notify]")) {
    element.hidden = !element.dataset.notify.split(" ").includes(state());
  }
}

async function ask() {
  const { after = "", update = "", at = 0, pauseMs = 0 } = record() ?? {};
  if (Math.abs(Date.now() - at) < pauseMs) return;
  const told = await fetch(`/activity/news?after=${after}&update=${update}`, { headers: ownerHeaders })
    .then((response) => (response.ok ? response.json() : null))
    .catch(() => null);
  if (told === null || state() !== "on") return;
  const next = { after: told.after, update: told.update, at: Date.now(), pauseMs: told.pauseMs };
  localStorage.setItem(KEY, JSON.stringify(next));
  if (told.news) notify(told.news);
}

function notify({ title, body, path }) {
  const shown = new Notification(title, { body, tag: KEY, renotify: true });
  shown.addEventListener("click", () => {
    open(path); // in a tab of its own: somebody may be writing in this one
    shown.close();
  });
}

async function askInTurn() {
  if (state() === "on")
    await navigator.locks.request(KEY, { ifAvailable: true }, (lock) => lock && ask()).catch(() => null);
}

document.getElementById("notify")?.addEventListener("click", async () => {
  if (state() === "on") localStorage.removeItem(KEY);
  else if ((await Notification.requestPermission()) === "granted") localStorage.setItem(KEY, "{}");
  await askInTurn();
  showState();
});

// Only a device with this permission can have a subscription, or get one without a tap.
if (owner && window.Notification?.permission === "granted") import("./push_renewal.js").catch(() => null);

showState();
// Home replaces its line of notices when they change.
const page = document.getElementById("page");
if (document.getElementById("notice-line")) {
  new MutationObserver(showState).observe(page, { childList: true, subtree: true });
}
setInterval(askInTurn, ASK_MS);
