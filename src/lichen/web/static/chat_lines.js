// The lines of a chat: the children of #chat-lines, each with an id. #new is the read mark.
//
// The peer renders all lines. When they may have changed they are fetched again, from one page above
// the first visible message; the peer leaves out those that are the same. Requests run one at a time,
// so an older answer never replaces a newer one. The list gets the event "refreshed" after each.
//
// The scroller is laid out from the bottom, so its scrollTop is 0 at the newest line and negative above it.

import { request } from "./chat_drafts.js";
import { answered } from "./outbox_sender.js";
import { RETRY_MS } from "./reach.js";
import { keepSteady, steadyInUse } from "./steady.js";

const END_PX = 40;

export const list = document.getElementById("chat-lines");
const scroller = document.querySelector(".chat-scroll");
const downButton = document.querySelector("[data-down]");
const newsBadge = downButton.querySelector("[data-fresh]");
const form = document.getElementById("write");
const fields = form?.elements;
export const { path } = scroller.dataset;
const { page: pageSize, most: sizeMax, read } = scroller.dataset;
let { before } = scroller.dataset;

// The hidden messages that the reader has opened.
export const revealed = new URLSearchParams(location.search).getAll("show");

let lastStep = Promise.resolve();
export const inTurn = (step) => (lastStep = lastStep.then(step).catch(reportError));
const parse = async (response) => new DOMParser().parseFromString(await response.text().catch(() => ""), "text/html");

const byId = (lines) => new Map([...lines.children].map((line) => [line.id, line]));
// As the peer sent them, before other scripts changed them. A document without a window loads no pictures.
let rendered = byId(document.implementation.createHTMLDocument().importNode(list, true));
const listState = list.dataset;
let wantedVersion = listState.version;
let isUnseen = false; // the peer has not been told that the newest message was in view
let wasHidden = false;

const isAtEnd = () => scroller.scrollTop > -END_PX;
const isWatched = () => isAtEnd() && !document.hidden && !steadyInUse();
const topOf = (element) => element.getBoundingClientRect().top;
const articles = () => [...list.querySelectorAll(":scope > article")];
const isAbove = (element) => element.getBoundingClientRect().bottom < topOf(scroller);

// Fetches and shows the lines of `size` messages. Returns whether the peer has sent them. `then` runs in the
// same frame as the change.
export async function refresh(then, size = listState.size - articles().filter(isAbove).length + Number(pageSize)) {
  await answered(); // or a message would be shown as a line and as waiting
  const sentBubbles = scroller.querySelectorAll("[data-outbox] > [data-sent]");
  const isSeen = isWatched();
  const keepsMark = isSeen && !wasHidden;
  wasHidden = false;
  const stamps = [...rendered.values()].flatMap(({ dataset }) => dataset.stamp || []).join(".");
  const quoted = fields?.answers?.value;
  // The id of the quoted message, as it is written in a path.
  const answer = quoted?.slice(1, 44).replaceAll("+", "-").replaceAll("/", "_");
  const query = new URLSearchParams({
    part: 1,
    size,
    read,
    before,
    ...(answer && { answer }),
    ...(isSeen && { seen: 1 }),
  });
  if (revealed.length) query.set("show", revealed.join("."));
  const response = await request(
    `${path}?${query}`,
    new URLSearchParams({ act: "lines", has: stamps, once: crypto.randomUUID() }),
  );
  const lines = response?.ok && (await parse(response)).getElementById(list.id);
  if (!lines) return false;
  // The first visible message keeps its position. If newer ones have pushed it out of the response, more are
  // fetched.
  const anchor = !isAtEnd() && articles().find((article) => !isAbove(article));
  if (anchor && !lines.children.namedItem(anchor.id) && size < sizeMax) return refresh(then, Number(sizeMax));
  const newest = articles().at(-1);
  const top = anchor && topOf(anchor);
  // The message that is being answered may have been edited or deleted.
  if (quoted && quoted === fields.answers.value)
    form.querySelector("[data-words]").textContent = lines.dataset.quoted ?? "";
  delete lines.dataset.quoted;
  // A short chat needs the space above its lines, to scroll along with a card that is in use.
  const space = topOf(list) - topOf(scroller);
  if (space > 0) list.style.marginBlockStart = steadyInUse() || anchor ? `${space}px` : "";
  let isChanged;
  keepSteady(() => {
    renewHead(lines.ownerDocument);
    isChanged = show(lines, keepsMark);
    for (const bubble of sentBubbles) bubble.remove();
    then?.();
    if (anchor) scroller.scrollTop += topOf(document.getElementById(anchor.id) ?? list) - top;
    else scroller.scrollTop = 0;
  }, scroller);
  // New lines may have states of delivery, missing files and cards.
  if (isChanged) list.dispatchEvent(new Event("inserted", { bubbles: true }));
  isUnseen = !isSeen;
  if (!isAtEnd() && articles().at(-1)?.id !== newest?.id) newsBadge.hidden = false;
  list.dispatchEvent(new Event("refreshed"));
  return true;
}

// Updates what is outside the lines: each element with data-renews fills the page's element with its id.
function renewHead(response) {
  for (const renewed of response.querySelectorAll("[data-renews]")) {
    const element = document.getElementById(renewed.id);
    if (element && element.textContent !== renewed.textContent) element.replaceChildren(...renewed.childNodes);
  }
}

// Makes the list match `lines`, in which data-same stands for an unchanged line. Returns whether a line is
// new or changed. With `keepsMark` the read mark stays, as it does while somebody watches the messages
// arrive.
function show(lines, keepsMark) {
  const shownLines = byId(list);
  const old = rendered;
  const readMark = lines.children.namedItem("new");
  if (keepsMark || !readMark) {
    readMark?.remove();
    if (shownLines.has("new"))
      lines.children.namedItem(shownLines.get("new").nextElementSibling?.id)?.before(old.get("new"));
  }
  rendered = new Map([...lines.children].map((line) => [line.id, "same" in line.dataset ? old.get(line.id) : line]));
  Object.assign(listState, lines.dataset);
  for (const [id, element] of shownLines) if (!rendered.has(id)) element.remove();
  let next = list.firstElementChild;
  let isChanged = false;
  for (const [id, element] of rendered) {
    if (next?.id !== id) list.insertBefore(shownLines.get(id) ?? document.importNode(element, true), next);
    else next = next.nextElementSibling;
    if (shownLines.has(id) && (old.get(id) === element || old.get(id).isEqualNode(element))) continue;
    if (shownLines.has(id)) patch(shownLines.get(id), old.get(id), element);
    isChanged = true;
  }
  return isChanged;
}

// Changes `element`, which the peer sent as `old`, to match `renewed`. Within data-parts it keeps the
// children that are the same, so that a recording goes on playing when somebody reacts.
function patch(element, old, renewed) {
  if (old.isEqualNode(renewed)) return;
  // A steady element renews itself.
  if ([element, renewed].every((version) => version.querySelector(":scope > [data-steady]"))) return;
  if (!("parts" in element.dataset) || element.childElementCount !== renewed.childElementCount) {
    return element.replaceWith(document.importNode(renewed, true));
  }
  element.className = renewed.className;
  [...element.children].forEach((part, index) => patch(part, old.children[index], renewed.children[index]));
}

export const mayGrow = () => list.querySelector(":scope > #earlier") && Number(listState.size) < sizeMax;
const isNearTop = () => topOf(list) > topOf(scroller) - scroller.clientHeight;
// Whether to refresh: for a new version, to tell the peer that the newest message is seen, or for earlier
// lines.
const isDue = () =>
  !document.hidden &&
  (wantedVersion !== listState.version || (isUnseen && isAtEnd()) || (!isAtEnd() && isNearTop() && mayGrow()));

let isQueued = false;
function update() {
  if (isQueued || !isDue()) return;
  isQueued = true;
  inTurn(async () => {
    isQueued = false;
    const version = wantedVersion;
    if (!isDue()) return;
    if (!(await refresh())) setTimeout(update, RETRY_MS);
    else if (wantedVersion === version) wantedVersion = listState.version;
  });
}

scroller.addEventListener("answer", ({ target, detail }) => {
  if (target !== scroller) return;
  wantedVersion = detail.version;
  update();
});
scroller.addEventListener("scroll", () => {
  downButton.hidden = isAtEnd();
  newsBadge.hidden ||= isAtEnd();
  update();
});
document.addEventListener("visibilitychange", () => {
  wasHidden = true;
  update();
});
downButton.addEventListener("click", () => (scroller.scrollTop = 0));

// The peer counts versions from its start, and may have missed a message.
document.addEventListener("peer", ({ detail }) => detail.isAway || inTurn(() => refresh()));

export function goToNewest() {
  history.replaceState(null, "", path);
  before = "";
  list.querySelector(":scope > #new")?.remove();
  scroller.scrollTop = 0;
}
