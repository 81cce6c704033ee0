// Open pages hear of what is new. Without this module every page works; it only has to be reloaded.
//
// An element with data-watch="NAME?ARGUMENTS" asks a question of the peer, which answers again
// whenever the answer has changed:
//   null                         the element is hidden; one that has a part [data-done] and is in sight
//                                shows that instead of its part [data-during]
//   a number                     the element says it; 0 hides it
//   {text, mood}                 [data-text] (or the element) says the text, [data-mood] shows it
//   {version}, for data-refresh  when it is not the element's data-version, the element is fetched
//                                anew with the page, unless somebody is at work in it. The value of
//                                data-refresh may name the page. If the element has [data-part]
//                                elements with ids, only those are renewed, each by the same rule
//
// Elements with data-each="NAME" and data-id="ID" ask one question of all their ids. The answer says
// of each id: null, it is settled (the element goes, or says its data-settled); {text, title}, what
// became of it; {type}, a file has come, which is shown in its place; nothing, it is as it was.
// After {text, mayChange} the element goes on listening.

const watched = () => document.querySelectorAll("[data-watch]");

function eachAsked() {
  const ids = {};
  for (const { dataset } of document.querySelectorAll("[data-each]")) (ids[dataset.each] ??= []).push(dataset.id);
  return Object.entries(ids).map(([name, of]) => `${name}?of=${[...new Set(of)].join(",")}`);
}

let line = null;
let isGone = false;
const RETRY_MS = 2000;

function openLine() {
  const questions = new Set([...watched()].map((element) => element.dataset.watch).concat(eachAsked()));
  if (questions.size === 0 || line !== null || document.hidden) return;
  const query = new URLSearchParams([...questions].map((question) => ["watch", question]));
  line = new EventSource(`/live?${query}`);
  line.addEventListener("message", (event) => hear(JSON.parse(event.data)));
  line.addEventListener("open", () => tellPeer(false));
  line.addEventListener("error", lose);
}

// A line that broke is opened anew until it holds, unless this browser is let in no more. Only where
// nothing answers at all is the peer gone.
async function lose() {
  closeLine();
  const response = await fetch("/live", { method: "HEAD" }).catch(() => null);
  tellPeer(response === null);
  if (response?.status !== 401) setTimeout(openLine, RETRY_MS);
}

function tellPeer(isAway) {
  const notice = document.querySelector("[data-peer]");
  if (isAway === isGone || !notice) return;
  isGone = isAway;
  notice.textContent = isGone ? notice.dataset.gone : notice.dataset.back;
  notice.classList.toggle("back", !isGone);
  const state = document.querySelector(".bar-state");
  if (isGone) say(state, { text: state.dataset.gone, mood: "off" });
  else setTimeout(() => isGone || (notice.textContent = ""), 3 * RETRY_MS);
}

function closeLine() {
  line?.close();
  line = null;
}

// A browser has six connections to a peer for all its tabs, and a line takes one: a tab that is out
// of sight gives its line back. When it is seen again, it is told how things stand.
document.addEventListener("visibilitychange", () => (document.hidden ? closeLine() : openLine()));
addEventListener("pagehide", closeLine);
addEventListener("pageshow", openLine);

function hear({ watch, answer }) {
  for (const element of watched()) {
    if (element.dataset.watch !== watch) continue;
    if ("refresh" in element.dataset) refresh(element, answer.version);
    else say(element, answer);
  }
  for (const element of document.querySelectorAll("[data-each]")) {
    if (watch.startsWith(`${element.dataset.each}?`)) settle(element, answer[element.dataset.id]);
  }
}

function settle(element, told) {
  if (told === undefined) return;
  if (told?.type) return element.replaceWith(fileFrom(element.dataset, told));
  if (told === null && !element.dataset.settled) return element.remove();
  element.textContent = told?.text ?? element.dataset.settled;
  element.title = told?.title ?? "";
  if (!told?.mayChange) delete element.dataset.each;
}

// A file that has come: a picture, a player, or what saves it.
function fileFrom({ src, label, embedded }, { type, isTall }) {
  const tag = embedded !== undefined && { image: "img", audio: "audio", video: "video" }[type.split("/")[0]];
  const made = document.createElement(tag || "a");
  if (tag === "img") {
    Object.assign(made, { src, alt: label });
    if (!isTall) return made;
    const frame = Object.assign(document.createElement("span"), { className: "tall", tabIndex: 0 });
    frame.append(made);
    return frame;
  }
  if (tag) {
    made.setAttribute("aria-label", label);
    return Object.assign(made, { src, controls: true, preload: "metadata" });
  }
  return Object.assign(made, { href: src, textContent: label, className: "file", download: label });
}

function say(element, answer) {
  if (typeof answer === "number") {
    element.hidden = answer === 0;
    element.textContent = answer > 99 ? "99+" : answer;
    return;
  }
  // What was told of stays in sight when it is over, so that nothing that is being read moves.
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

// Somebody is at work in what has the focus, and in a field that says something else than it came with.
const isInUse = (element) =>
  element.contains(document.activeElement) ||
  [...element.querySelectorAll("input, textarea")].some(({ value, defaultValue }) => value !== defaultValue);

const newest = new Map(); // by the id of an element, the version that the peer told last
const fetching = new Set();

function partsOf(element) {
  const parts = [...element.querySelectorAll("[data-part]")];
  return parts.length > 0 ? parts : [element];
}

// One request at a time for an element, so that an older answer never replaces a newer one.
async function refresh(element, version) {
  const { id, dataset } = element;
  newest.set(id, version);
  if (dataset.version === version || fetching.has(id) || partsOf(element).every(isInUse)) return;
  fetching.add(id);
  const text = await fetch(dataset.refresh || location.href, { cache: "reload", headers: { accept: "text/html" } })
    .then((response) => (response.ok ? response.text() : ""))
    .catch(() => "");
  fetching.delete(id);
  const page = new DOMParser().parseFromString(text, "text/html");
  dataset.version = page.getElementById(id)?.dataset.version ?? "";
  for (const part of partsOf(element)) {
    const renewed = page.getElementById(part.id);
    if (!renewed || renewed.isEqualNode(part)) continue;
    if (isInUse(part)) dataset.version = "";
    else part.replaceWith(document.adoptNode(renewed));
  }
  if (newest.get(id) !== version) refresh(document.getElementById(id), newest.get(id));
}

// A part that was left as it is for somebody at work is renewed when they go on.
document.addEventListener("focusout", ({ target }) => {
  const element = target.closest("[data-part]")?.closest("[data-refresh]");
  if (element?.dataset.version === "") refresh(element, newest.get(element.id));
});

// Relative times, in the words of the page's language, as the peer itself writes them.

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
setInterval(tellTimes, MINUTE_S * 1000);
