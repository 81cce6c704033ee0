// The lines of a chat.
//
// The peer renders all lines. When they may have changed they are fetched again, from one page above
// the first visible message; the peer leaves out those that are the same. Requests run one at a time,
// so an older answer never replaces a newer one. The list gets the event "refreshed" after each.

import { request } from "./chat_drafts.js";
import { answered } from "./outbox_sender.js";
import { RETRY_MS } from "./reach.js";
import { keepSteady, steadyInUse } from "./steady.js";

const END_PX = 40;

export const list = document.getElementById("chat-lines");
const scroller = document.querySelector(".chat-scroll");
const down = document.querySelector("[data-down]");
const fresh = down.querySelector("[data-fresh]");
const form = document.getElementById("write");
const fields = form?.elements;
export const { path } = scroller.dataset;
const { page, most, read } = scroller.dataset;
let { before } = scroller.dataset;

// The hidden messages that the reader has opened.
export const revealed = new URLSearchParams(location.search).getAll("show");

let last = Promise.resolve();
export const inTurn = (step) => (last = last.then(step).catch(reportError));
const parse = async (response) => new DOMParser().parseFromString(await response.text().catch(() => ""), "text/html");

const byId = (lines) => new Map([...lines.children].map((each) => [each.id, each]));
// As the peer sent them, before other scripts changed them. A document without a window loads no pictures.
let rendered = byId(document.implementation.createHTMLDocument().importNode(list, true));
const current = list.dataset;
let wanted = current.version;
let isUnseen = false; // the peer has not been told that the newest message was in view
let wasHidden = false;

const isAtEnd = () => scroller.scrollTop > -END_PX;
const isWatched = () => isAtEnd() && !document.hidden && !steadyInUse();
const topOf = (element) => element.getBoundingClientRect().top;
const articles = () => [...list.querySelectorAll(":scope > article")];
const isAbove = (element) => element.getBoundingClientRect().bottom < topOf(scroller);

// Returns whether the peer has answered. `then` runs in the same frame as the change.
export async function refresh(then, size = current.size - articles().filter(isAbove).length + Number(page)) {
  await answered(); // or a message would be shown as a line and as waiting
  const sent = scroller.querySelectorAll("[data-outbox] > [data-sent]");
  const isSeen = isWatched();
  const keepsMark = isSeen && !wasHidden;
  wasHidden = false;
  const has = [...rendered.values()].flatMap(({ dataset }) => dataset.stamp || []).join(".");
  const quoted = fields?.answers?.value;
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
    new URLSearchParams({ act: "lines", has, once: crypto.randomUUID() }),
  );
  const lines = response?.ok && (await parse(response)).getElementById(list.id);
  if (!lines) return false;
  const anchor = !isAtEnd() && articles().find((each) => !isAbove(each));
  if (anchor && !lines.children.namedItem(anchor.id) && size < most) return refresh(then, Number(most));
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
    for (const bubble of sent) bubble.remove();
    then?.();
    if (anchor) scroller.scrollTop += topOf(document.getElementById(anchor.id) ?? list) - top;
    else scroller.scrollTop = 0;
  }, scroller);
  // New lines may have states of delivery, missing files and cards.
  if (isChanged) list.dispatchEvent(new Event("inserted", { bubbles: true }));
  isUnseen = !isSeen;
  if (!isAtEnd() && articles().at(-1)?.id !== newest?.id) fresh.hidden = false;
  list.dispatchEvent(new Event("refreshed"));
  return true;
}

function renewHead(part) {
  for (const renewed of part.querySelectorAll("[data-renews]")) {
    const shown = document.getElementById(renewed.id);
    if (shown && shown.textContent !== renewed.textContent) shown.replaceChildren(...renewed.childNodes);
  }
}

// Returns whether a line is new or changed. The read mark stays while somebody watches the messages arrive.
function show(lines, keepsMark) {
  const shown = byId(list);
  const old = rendered;
  const mark = lines.children.namedItem("new");
  if (keepsMark || !mark) {
    mark?.remove();
    if (shown.has("new")) lines.children.namedItem(shown.get("new").nextElementSibling?.id)?.before(old.get("new"));
  }
  rendered = new Map([...lines.children].map((each) => [each.id, "same" in each.dataset ? old.get(each.id) : each]));
  Object.assign(current, lines.dataset);
  for (const [id, element] of shown) if (!rendered.has(id)) element.remove();
  let next = list.firstElementChild;
  let isChanged = false;
  for (const [id, element] of rendered) {
    if (next?.id !== id) list.insertBefore(shown.get(id) ?? document.importNode(element, true), next);
    else next = next.nextElementSibling;
    if (shown.has(id) && (old.get(id) === element || old.get(id).isEqualNode(element))) continue;
    if (shown.has(id)) patch(shown.get(id), old.get(id), element);
    isChanged = true;
  }
  return isChanged;
}

// Keeps the parts that are the same, so that a recording goes on playing when somebody reacts.
function patch(shown, old, renewed) {
  if (old.isEqualNode(renewed)) return;
  if ([shown, renewed].every((each) => each.querySelector(":scope > [data-steady]"))) return; // it renews itself
  if (!("parts" in shown.dataset) || shown.childElementCount !== renewed.childElementCount) {
    return shown.replaceWith(document.importNode(renewed, true));
  }
  shown.className = renewed.className;
  [...shown.children].forEach((part, place) => patch(part, old.children[place], renewed.children[place]));
}

export const mayGrow = () => list.querySelector(":scope > #earlier") && Number(current.size) < most;
const isNearTop = () => topOf(list) > topOf(scroller) - scroller.clientHeight;
const isDue = () =>
  !document.hidden &&
  (wanted !== current.version || (isUnseen && isAtEnd()) || (!isAtEnd() && isNearTop() && mayGrow()));

let isQueued = false;
function update() {
  if (isQueued || !isDue()) return;
  isQueued = true;
  inTurn(async () => {
    isQueued = false;
    const version = wanted;
    if (!isDue()) return;
    if (!(await refresh())) setTimeout(update, RETRY_MS);
    else if (wanted === version) wanted = current.version;
  });
}

scroller.addEventListener("answer", ({ target, detail }) => {
  if (target !== scroller) return;
  wanted = detail.version;
  update();
});
scroller.addEventListener("scroll", () => {
  down.hidden = isAtEnd();
  fresh.hidden ||= isAtEnd();
  update();
});
document.addEventListener("visibilitychange", () => {
  wasHidden = true;
  update();
});
down.addEventListener("click", () => (scroller.scrollTop = 0));

// The peer counts versions from its start, and may have missed a message.
document.addEventListener("peer", ({ detail }) => detail.isAway || inTurn(() => refresh()));

export function goToNewest() {
  history.replaceState(null, "", path);
  before = "";
  list.querySelector(":scope > #new")?.remove();
  scroller.scrollTop = 0;
}
