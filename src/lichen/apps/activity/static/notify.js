// Desktop notifications, if they are turned on in this browser. web/layout.html loads this module.
//
// A background tab has no live connection, so it polls the peer. All tabs share one cursor into the log, in
// localStorage, and take turns, so that no notification is repeated. The button #notify is the switch. An
// element with data-notify is shown only in the states that it lists: unable, denied, on or off.

import { owner, ownerHeaders } from "../reach.js";

const ASK_MS = 10_000;
const KEY = `lichen-notify:${document.querySelector("script[data-owner]").dataset.owner}`;

// Returns the record that the tabs share, or null if notifications are off. It has the cursor (`after`), and
// the time and pause of the peer's last answer.
function readRecord() {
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
  return Notification.permission === "granted" && readRecord() ? "on" : "off";
}

function showState() {
  for (const element of document.querySelectorAll("[data-notify]")) {
    element.hidden = !element.dataset.notify.split(" ").includes(state());
  }
}

// Asks the peer for news since the cursor, unless the pause that the peer last asked for still lasts.
async function fetchNews() {
  const { after = "", update = "", at = 0, pauseMs = 0 } = readRecord() ?? {};
  if (Math.abs(Date.now() - at) < pauseMs) return;
  const answer = await fetch(`/activity/news?after=${after}&update=${update}`, { headers: ownerHeaders })
    .then((response) => (response.ok ? response.json() : null))
    .catch(() => null);
  if (answer === null || state() !== "on") return;
  const next = { after: answer.after, update: answer.update, at: Date.now(), pauseMs: answer.pauseMs };
  localStorage.setItem(KEY, JSON.stringify(next));
  if (answer.news) notify(answer.news);
}

function notify({ title, body, path }) {
  const notification = new Notification(title, { body, tag: KEY, renotify: true });
  notification.addEventListener("click", () => {
    open(path); // in a tab of its own: somebody may be writing in this one
    notification.close();
  });
}

async function fetchNewsInTurn() {
  if (state() === "on")
    await navigator.locks.request(KEY, { ifAvailable: true }, (lock) => lock && fetchNews()).catch(() => null);
}

document.getElementById("notify")?.addEventListener("click", async () => {
  if (state() === "on") localStorage.removeItem(KEY);
  else if ((await Notification.requestPermission()) === "granted") localStorage.setItem(KEY, "{}");
  await fetchNewsInTurn();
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
setInterval(fetchNewsInTurn, ASK_MS);
