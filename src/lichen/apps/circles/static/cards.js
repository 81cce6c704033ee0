// The cards of card.html. Without this module a tap loads the page again.
//
// A tap is shown at once, and sent until the peer answers; sending it twice changes nothing. The
// requests of a card run one at a time. Their results change only texts and attributes, so the focus
// and the rows stay. A new wording or new dates would move the rows, and wait behind a button.

import { showsQuestion } from "../consent.js";
import { PATIENCE_MS, RETRY_MS, ask, isAway, probe } from "../reach.js";
import { keepSteady } from "../steady.js";

const DOUBLE_TAP_MS = 500;
const FAULT_MS = 10_000; // then the result beneath it shows again

const queues = new WeakMap();
const timers = new WeakMap();
const tappedAt = new WeakMap();
const inTurn = (card, step) => queues.set(card, Promise.resolve(queues.get(card)).then(step).catch(reportError));
const isBusy = (card) => card.querySelector("[aria-busy]") !== null;
const textOf = (element) => element?.textContent.replace(/\s+/g, " ").trim() ?? "";
const unsent = () => textOf(document.getElementById("unsent").content.firstChild);

function complain(card, text, isLasting = text === unsent()) {
  card.querySelector(".poll-fault").textContent = text;
  clearTimeout(timers.get(card));
  if (!text) return;
  if (!isLasting) timers.set(card, setTimeout(complain, FAULT_MS, card, ""));
  card.querySelector(".poll-changed > span")?.replaceChildren(text); // it covers the fault
}

// Returns the response as a document, or null if the peer is out of reach.
async function load(card, body, rows = card.dataset.rows ?? "") {
  const { place } = card.dataset;
  const query = new URLSearchParams({ place, rows: place === "page" ? "" : rows }); // a page shows all
  const options = { method: body ? "POST" : "GET", body, keepalive: true, signal: AbortSignal.timeout(PATIENCE_MS) };
  const response = await ask(`/questions/${card.dataset.id}/card?${query}`, options);
  const text = await response?.text().catch(() => null);
  return text ? new DOMParser().parseFromString(text, "text/html") : null;
}

function copy(shown, renewed) {
  if (!renewed || shown.matches("[data-local], [type=hidden]")) return;
  for (const { name, value } of renewed.attributes) if (shown.getAttribute(name) !== value) shown.setAttribute(name, value);
  shown.toggleAttribute("disabled", renewed.hasAttribute("disabled"));
  if (shown.childNodes.length !== renewed.childNodes.length && !shown.childElementCount) shown.textContent = renewed.textContent;
  shown.childNodes.forEach((node, place) => {
    const other = renewed.childNodes[place];
    if (node instanceof Element) copy(node, other);
    else if (node.data !== other.data) node.data = other.data;
  });
}

function replace(card, renewed) {
  card.replaceWith(renewed);
  document.dispatchEvent(new Event("inserted"));
}

function show(card, renewed) {
  const foot = card.querySelector(".poll-foot");
  if (!foot) return keepSteady(() => replace(card, renewed)); // the poll was not indexed yet
  foot.style.blockSize = `${foot.getBoundingClientRect().height}px`;
  if (card.dataset.shape === renewed.dataset.shape) copy(card, renewed);
  else if (!foot.querySelector(".poll-changed")) foot.append(foot.querySelector("template").content.cloneNode(true));
}

// Marks the rows as they will be once the peer has a tap.
function anticipate(card, button) {
  const isAlone = !button.matches(".several, [name=keep]");
  for (const row of card.querySelectorAll(isAlone ? ".poll-row" : ".poll-row.none")) row.dataset.wanted = false;
  button.dataset.wanted = button.name !== "drop";
}

async function send(card, button, body) {
  const label = textOf(button.querySelector(".poll-label > bdi") ?? button.querySelector(".poll-label"));
  let page;
  let isLate = false; // then nobody may be looking when it is refused
  while (!(page = await load(card, body))) {
    isLate = true;
    complain(card, unsent());
    probe();
    await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
  }
  if (textOf(card.querySelector(".poll-fault")) === unsent()) complain(card, "");
  const renewed = page.querySelector(".poll-card");
  // Any other page says what is wrong in its first lines, such as that the session has ended.
  const fault = textOf(page.querySelector(".poll-fault, .notice, .lede") ?? renewed ?? page.body);
  button.ariaBusy = null;
  if (!isBusy(card)) for (const row of card.querySelectorAll(".poll-row")) delete row.dataset.wanted;
  if (showsQuestion(page, card, button)) return;
  if (renewed) show(card, renewed);
  if (fault) complain(card, fault, isLate);
  else card.querySelector("[aria-live=polite]").textContent = `${card.dataset.saved}: ${label}. ${textOf(card.querySelector(".poll-status"))}`;
}

document.addEventListener("submit", (event) => {
  const { target: card, submitter: button, timeStamp } = event;
  if (!button?.matches(".poll-row")) return;
  event.preventDefault();
  if (button.ariaBusy || timeStamp - tappedAt.get(button) < DOUBLE_TAP_MS) return;
  tappedAt.set(button, timeStamp);
  const body = new URLSearchParams(new FormData(card, button));
  button.ariaBusy = "true";
  if (button.ariaDisabled !== "true") anticipate(card, button);
  complain(card, isAway ? unsent() : "");
  inTurn(card, () => send(card, button, body));
});

document.addEventListener("answer", ({ target: card, detail: stamp }) => {
  if (card.dataset.each !== "circles.cards") return;
  inTurn(card, async () => {
    const renewed = stamp !== card.dataset.stamp && (await load(card))?.querySelector(".poll-card");
    if (renewed) show(card, renewed);
  });
});

document.addEventListener("click", ({ target }) => {
  const card = target.closest(".poll-changed")?.form;
  if (!card) return;
  if (card.dataset.place === "page") return location.assign(card.action);
  inTurn(card, async () => {
    const renewed = (await load(card, undefined, ""))?.querySelector(".poll-card");
    if (!renewed) return probe();
    replace(card, renewed);
    renewed.querySelector("a").focus({ preventScroll: true });
  });
});

// A tap that waits for the peer would be lost.
addEventListener("beforeunload", (event) => isAway && document.querySelector(".poll-row[aria-busy]") && event.preventDefault());
