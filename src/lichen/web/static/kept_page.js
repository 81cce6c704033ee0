// A kept page, which worker.js shows in place of one that cannot be fetched. Its notice #kept says how old it
// is. It gives way to the real page once the peer answers and nothing would be lost.

import { renewKept } from "./kept_renewal.js";
import { readIndex } from "./kept_store.js";
import { unlessLeaving } from "./navigation.js";
import { wouldLose } from "./outdated.js";
import { answered } from "./outbox_sender.js";
import { stored } from "./outbox_store.js";
import { isAway, owner, probe } from "./reach.js";

const RETRY_MS = 3000;
const RETRY_MS_MAX = 60_000;
const MINUTE_MS = 60_000;
const DAY = { weekday: "short", day: "numeric", month: "short" };

const notice = document.getElementById("kept");
const asOf = notice.querySelector("time");
const { lang } = document.documentElement;
const locale = navigator.languages.find((language) => language.startsWith(lang)) ?? lang;
const reloadCount = history.state?.reloadCount ?? 0;
// A time with data-ago reads like "5 min", which was true only when the page was stored.
const times = [asOf, ...document.querySelectorAll("time[data-ago]")];
let timer = null;

function showTime(element) {
  const date = new Date(element.dateTime);
  const time = date.toLocaleString(locale, { timeStyle: "short" });
  const day = date.toLocaleString(locale, DAY);
  const earlier = element === asOf ? `${day}, ${time}` : day;
  const isToday = date.toDateString() === new Date().toDateString();
  delete element.dataset.ago;
  element.textContent = isToday ? time : earlier;
}

// Shows when the peer last confirmed the page, from the index. The page itself has only the time of its last
// change.
async function showAge() {
  const { at } = (await readIndex(owner)).pages[location.pathname + location.search];
  asOf.dateTime = new Date(at).toISOString();
  showTime(asOf);
}

// The copy may be shown many times, and each form needs ids of its own.
function renewIds() {
  for (const field of document.querySelectorAll("[name=once], .chat-composer [name=draft]")) {
    field.value = crypto.randomUUID();
  }
}

// Replaces the pictures with stand-ins, since only static files are kept with a page.
function replacePictures() {
  for (const picture of document.querySelectorAll("img:not([src^='/static/'])")) {
    const isFace = picture.matches(".ava") || !picture.closest(".photo, .voice");
    const standIn = document.createElement("span");
    standIn.className = isFace ? `${picture.className} kept-face` : "hint";
    if (!isFace) standIn.textContent = `📷 ${picture.alt || notice.dataset.picture}`;
    (isFace ? picture : (picture.closest("a.photo") ?? picture)).replaceWith(standIn);
  }
}

async function reload() {
  await Promise.all([stored(), answered()]);
  await new Promise((resolve) => unlessLeaving(resolve));
  if (isAway) return;
  notice.querySelector("[data-reload]").hidden = false;
  // Loading a chat marks it as read, so somebody has to be looking.
  if (document.hidden || wouldLose()) return renewKept();
  history.replaceState({ reloadCount: reloadCount + 1 }, "");
  navigator.serviceWorker.controller?.postMessage({ retry: location.pathname });
  location.reload();
}

// A proxy may fail for this page alone, so the pauses grow.
function reloadSoon() {
  clearTimeout(timer);
  timer = setTimeout(reload, Math.min(reloadCount * RETRY_MS, RETRY_MS_MAX));
}

async function check() {
  if (await probe()) reloadSoon();
}

times.forEach(showTime);
setInterval(() => times.forEach(showTime), MINUTE_MS);
showAge().catch(() => null);
renewIds();
replacePictures();
document.addEventListener("peer", () => isAway || reloadSoon());
document.addEventListener("visibilitychange", () => document.hidden || check());
check();
