// Live updates. Without this module every page works, but has to be reloaded.
//
// An element with data-watch="NAME?ARGUMENTS" subscribes to a watch of the peer, which sends its
// result whenever that changes:
//   null                         the element is hidden; a visible one with a part [data-done] shows
//                                that instead of its part [data-during]
//   a number                     the element shows it; 0 hides the element
//   {text, mood}                 [data-text] (or the element) shows the text, [data-mood] the mood
//   {version}, for data-refresh  if it differs from the element's data-version, the element is
//                                fetched again with the page, unless it is in use. The value of
//                                data-refresh may name the page. If the element has [data-part]
//                                elements with ids, only those are replaced, each by the same rule.
//                                A part with [data-steady] elements only gains children, at its end.
//                                A row whose data-row-of is the data-id of such an element is left out
//
// Elements with data-each="NAME" and data-id="ID" share one watch for all their ids. The result for
// an id is null if it is settled (the element is removed, or shows its data-settled); {text, title}
// for its outcome; {type} if a file has arrived, which replaces the element; or absent if nothing
// has changed. After {text, mayChange} the element stays subscribed. Parts [data-text] and
// [data-title] take the two texts; of parts [data-state], the one named by {mark} or {state} is shown.
//
// Events for other modules:
//   "answer"    bubbles from a subscribed element, with its result as `detail`, before the element
//               is changed. An element with data-own only gets the event. A stream that opens sends
//               every result, so the same one may come again
//   "inserted"  is for a module to dispatch after it has added subscribed elements or changed their
//               arguments: on the document, or bubbling from an element that contains them. They
//               get the last results of their watches, and new watches join the open stream

import { isEdited } from "./outdated.js";
import { RETRY_MS, ask, isAway, probe } from "./reach.js";
import { keepSteady, markMoved, steadyInUse } from "./steady.js";
import { openStream, poll, startPolling } from "./updates.js";

const watched = (within = document) => within.querySelectorAll("[data-watch]");

// Returns one watch for each name in data-each, with the ids of all its elements.
function sharedWatches() {
  const ids = {};
  for (const { dataset } of document.querySelectorAll("[data-each]")) (ids[dataset.each] ??= []).push(dataset.id);
  return Object.entries(ids).map(([name, of]) => `${name}?of=${[...new Set(of)].join(",")}`);
}

const allWatches = () => [...watched()].map((element) => element.dataset.watch).concat(sharedWatches());

const POLLING_MS = 300_000; // then a stream is tried again
const RETRY_MS_MAX = 30_000;
let line = null; // the stream, or the polling
let lineWatches = new Set(); // the watches of the line
let isPolling = false;
let retryMs = RETRY_MS;
let retry = null;

// Returns the page's watches, notes them as those of the line, and forgets the results of all others.
function takeWatches() {
  lineWatches = new Set(allWatches());
  for (const watch of answers.keys()) if (!lineWatches.has(watch)) answers.delete(watch);
  return [...lineWatches];
}

function openLine() {
  if (line !== null || document.hidden || isAway || takeWatches().length === 0) return;
  clearTimeout(retry);
  line = (isPolling ? startPolling : openStream)({ takeWatches, hear: hearFromLine, lose: recoverLine });
}

function hearFromLine(update) {
  retryMs = RETRY_MS;
  hear(update);
}

// Subscribes newly added elements. A watch sends only changes, so they get its last result from here.
function adopt({ target }) {
  if (line === null) return openLine();
  for (const watch of lineWatches) if (answers.has(watch)) show(watch, answers.get(watch), target);
  line?.renew();
}

// Reopens a broken line until it works, unless this browser is signed out. `isBlocked` means that no stream
// got through, so polling takes over if the peer answers.
async function recoverLine(isBlocked) {
  closeLine();
  const response = await probe();
  if (response?.status === 401) return;
  if (isBlocked && response && !isPolling) return pollForAWhile();
  clearTimeout(retry);
  retry = setTimeout(openLine, retryMs);
  retryMs = Math.min(2 * retryMs, RETRY_MS_MAX);
}

function pollForAWhile() {
  isPolling = true;
  reopenLine();
  setTimeout(() => {
    isPolling = false;
    reopenLine();
  }, POLLING_MS);
}

function closeLine() {
  line?.close();
  line = null;
}

function reopenLine() {
  closeLine();
  openLine();
}

// A connection that died during sleep or with the previous network reports no error.
function recheckLine() {
  reopenLine();
  probe();
}

// A browser has six connections to a peer for all its tabs, and a stream takes one. So a hidden tab
// closes its stream, and gets the current state when it is visible again.
document.addEventListener("visibilitychange", () => (document.hidden ? closeLine() : recheckLine()));
addEventListener("online", recheckLine);
addEventListener("offline", recheckLine);
addEventListener("pagehide", closeLine);
addEventListener("pageshow", openLine);
document.addEventListener("inserted", adopt);
// A result may come before the module that listens for it has loaded. By now, all of them have run.
document.addEventListener("DOMContentLoaded", adopt);
document.addEventListener("peer", () => {
  reopenLine();
  const state = document.querySelector(".bar-state");
  if (isAway && state) showAnswer(state, { text: state.dataset.gone, mood: "off" });
});

// The number of unread things in the title: the sum of these watches.

const unread = JSON.parse(document.documentElement.dataset.unread);
const RECOUNT_MS = 60_000;
const RECOUNT_HIDDEN_MS = 10_000; // browsers stretch this to a minute after a while

function unreadLabel() {
  const sum = Object.values(unread).reduce((total, number) => total + number);
  return sum ? `(${sum > 99 ? "99+" : sum}) ` : "";
}

function setUnread(watch, number) {
  const rest = document.title.slice(unreadLabel().length);
  unread[watch] = number;
  document.title = unreadLabel() + rest;
}

// Polls once for the unread counts. A hidden tab has no line, and a reminder becomes due without a message.
async function recount() {
  const watches = Object.keys(unread);
  if (watches.length === 0 || isAway) return;
  const updates = await poll({ watches });
  if (updates) updates.forEach(hear);
  else probe();
}

// Dispatches an element's result, and returns whether this module is to show it.
function announce(element, answer) {
  element.dispatchEvent(new CustomEvent("answer", { bubbles: true, detail: answer }));
  return !("own" in element.dataset);
}

const answers = new Map();

function hear({ watch, answer }) {
  answers.set(watch, answer);
  if (watch in unread) setUnread(watch, answer);
  show(watch, answer, document);
}

function show(watch, answer, within) {
  for (const element of watched(within)) {
    if (element.dataset.watch !== watch || !announce(element, answer)) continue;
    if ("refresh" in element.dataset) refresh(element, answer.version);
    else keepSteady(() => showAnswer(element, answer));
  }
  for (const element of within.querySelectorAll("[data-each]")) {
    if (watch.startsWith(`${element.dataset.each}?`)) showResultForId(element, answer[element.dataset.id]);
  }
}

function showResultForId(element, answer) {
  if (answer === undefined || !announce(element, answer)) return;
  if (answer?.type) return element.replaceWith(fileFrom(element.dataset, answer));
  if (answer === null && !element.dataset.settled) return element.remove();
  (element.querySelector("[data-text]") ?? element).textContent = answer?.text ?? element.dataset.settled;
  const titlePart = element.querySelector("[data-title]");
  if (titlePart) titlePart.textContent = answer?.title ?? "";
  else element.title = answer?.title ?? "";
  const stateName = answer?.mark ?? answer?.state;
  for (const part of element.querySelectorAll("[data-state]")) part.hidden = part.dataset.state !== stateName;
  if (!answer?.mayChange) delete element.dataset.each;
}

// The element for a file that has arrived: a picture, a player or a download link.
function fileFrom({ src, label, embedded }, { type, isTall }) {
  const tag = embedded !== undefined && { image: "img", audio: "audio", video: "video" }[type.split("/")[0]];
  const element = document.createElement(tag || "a");
  if (tag === "img") {
    Object.assign(element, { src: `${src}${src.includes("?") ? "&" : "?"}preview=1`, alt: label });
    const link = Object.assign(document.createElement("a"), { className: "photo", href: src });
    if (!label) link.setAttribute("aria-label", document.querySelector("[data-viewer]")?.dataset.viewer ?? "");
    link.append(element);
    if (!isTall) return link;
    const frame = Object.assign(document.createElement("span"), { className: "tall", tabIndex: 0 });
    frame.append(link);
    return frame;
  }
  if (tag) {
    element.setAttribute("aria-label", label);
    return Object.assign(element, { src, controls: true, preload: src.includes("unbox=") ? "none" : "metadata" });
  }
  return Object.assign(element, { href: src, textContent: label, className: "file", download: label });
}

function showAnswer(element, answer) {
  if (typeof answer === "number") {
    element.hidden = answer === 0;
    element.textContent = answer > 99 ? "99+" : answer;
    return;
  }
  // A visible notice stays when it is finished, so that the text being read does not move.
  const done = element.querySelector("[data-done]");
  if (done && !element.hidden) {
    if (answer === null) element.style.minBlockSize = `${element.getBoundingClientRect().height}px`;
    done.hidden = answer !== null;
    element.querySelector("[data-during]").hidden = answer === null;
  } else element.hidden = answer === null;
  if (answer === null) return;
  (element.querySelector("[data-text]") ?? element).textContent = answer.text;
  const mood = element.querySelector("[data-mood]");
  if (mood) mood.className = `dot ${answer.mood}`;
  if (answer.value !== undefined) {
    const progress = element.querySelector("progress");
    if (progress) [progress.max, progress.value] = [answer.max, answer.value];
  }
}

// An element is in use if it has the focus or contains an edited field.
const isInUse = (element) =>
  element.contains(document.activeElement) || [...element.querySelectorAll("input, textarea")].some(isEdited);

const newest = new Map(); // the latest version from the peer, by element id
const fetching = new Set();
let outboxAnswerCount = 0;

document.addEventListener("outbox-answer", () => outboxAnswerCount++);

function partsOf(element) {
  const parts = [...element.querySelectorAll("[data-part]")];
  return parts.length > 0 ? parts : [element];
}

// Fetches an element with data-refresh again, unless it has this version. An empty data-version marks one
// that is still out of date. One request at a time for an element, so that an older answer never replaces a
// newer one.
async function refresh(element, version) {
  const { id, dataset } = element;
  newest.set(id, version);
  if (dataset.version === version || fetching.has(id) || partsOf(element).every(isInUse)) return;
  fetching.add(id);
  const answerCountBefore = outboxAnswerCount;
  const response = await ask(dataset.refresh || location.href, { cache: "reload", headers: { accept: "text/html" } });
  const text = response?.ok ? await response.text().catch(() => "") : "";
  fetching.delete(id);
  // This page may lack a tap that the peer has taken meanwhile, and that the outbox no longer shows.
  if (outboxAnswerCount !== answerCountBefore) return refresh(element, newest.get(id));
  const page = new DOMParser().parseFromString(text, "text/html");
  dataset.version = page.getElementById(id)?.dataset.version ?? "";
  dropRepeatedRows(element, page);
  const watchesBefore = `${allWatches()}`;
  keepSteady(() => {
    for (const part of partsOf(element)) {
      const renewed = page.getElementById(part.id);
      if (!renewed || renewed.isEqualNode(part)) continue;
      if (part.querySelector("[data-steady]")) extend(part, renewed);
      else if (isInUse(part)) dataset.version = "";
      else replace(part, renewed);
    }
  });
  if (watchesBefore !== `${allWatches()}`) reopenLine();
  const current = document.getElementById(id);
  if (newest.get(id) !== version && current?.matches("[data-refresh]")) refresh(current, newest.get(id));
}

// Removes the rows of the fetched `page` that repeat a steady element. Such an element stays when the peer
// has moved its subject to a list, as for a question that closed.
function dropRepeatedRows(element, page) {
  const steadyIds = new Set([...element.querySelectorAll("[data-steady]")].map(({ dataset }) => dataset.id));
  for (const row of page.querySelectorAll("[data-row-of]")) {
    if (!steadyIds.has(row.dataset.rowOf)) continue;
    const section = row.closest("section");
    row.remove();
    if (section && !section.querySelector("li")) section.remove();
  }
}

function replace(part, renewed) {
  // At the top of a page, scrolling cannot make up for a part that shrinks.
  const { height, bottom } = part.getBoundingClientRect();
  if (height && bottom <= steadyInUse()?.getBoundingClientRect().top) renewed.style.minBlockSize = `${height}px`;
  part.replaceWith(document.adoptNode(renewed));
  if (part.matches("[data-refresh]")) renewed.querySelectorAll("[data-steady]").forEach(markMoved);
  // A watch sends only changes, so a notice that one has revealed would be hidden again.
  for (const notice of renewed.querySelectorAll(".notice[data-watch][hidden]")) {
    if (answers.get(notice.dataset.watch)) showAnswer(notice, answers.get(notice.dataset.watch));
  }
}

// Adds the children that hold a new steady element.
function extend(part, renewed) {
  for (const child of [...renewed.children]) {
    const steady = [...child.querySelectorAll("[data-steady]")];
    if (steady.length && !steady.some(({ id }) => document.getElementById(id))) part.append(child);
  }
}

// A part that was skipped because it was in use is refreshed when it loses the focus.
document.addEventListener("focusout", ({ target }) => {
  const element = target.closest("[data-part]")?.closest("[data-refresh]");
  if (element?.dataset.version === "") refresh(element, newest.get(element.id));
});

// Relative times in the page's language, as the peer writes them.

const MINUTE_S = 60;
const HOUR_S = 3600;
const DAY_S = 86400;

function tellTimes() {
  const { minutes, hours } = document.documentElement.dataset;
  for (const time of document.querySelectorAll("time[data-ago]")) {
    const age = (Date.now() - Date.parse(time.dateTime)) / 1000;
    if (age >= MINUTE_S && age < HOUR_S) time.textContent = minutes.replace("{n}", Math.floor(age / MINUTE_S));
    else if (age >= HOUR_S && age < DAY_S) time.textContent = hours.replace("{n}", Math.floor(age / HOUR_S));
  }
}

openLine();
setInterval(() => document.hidden || recount(), RECOUNT_MS);
setInterval(() => document.hidden && recount(), RECOUNT_HIDDEN_MS);
setInterval(tellTimes, MINUTE_S * 1000);
