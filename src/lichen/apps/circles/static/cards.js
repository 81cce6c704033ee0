// The cards of card.html: forms that show a poll, with a button (.poll-row) for each option. Without this
// module a tap loads the page again.
//
// A tap is shown at once, by data-wanted on the rows, and goes into the outbox as an item. The results of a
// card's requests are shown one at a time. They change only texts and attributes, so the focus and the rows
// stay. A new wording or new dates would move the rows. Such a card has another data-shape, and waits behind
// a button (.poll-changed).

import { formData } from "../compat.js";
import { showsQuestion } from "../consent.js";
import { askBeforeLeaving } from "../leaving.js";
import { fillList, isListed, isStopped, setText, statusOf } from "../outbox_list.js";
import { add, discard, supersedes, texts, watch } from "../outbox_store.js";
import { ask, isAway, probe } from "../reach.js";
import { keepSteady } from "../steady.js";

const DOUBLE_TAP_MS = 500;
const LOOKING_MS = 5000; // after a tap; a later refusal stays in the outbox, since nobody may see it
const ERROR_MS = 10_000; // then the result beneath it shows again

const queues = new WeakMap();
const timers = new WeakMap();
const errorTexts = new WeakMap();
const tappedAt = new WeakMap();
const tappedCards = new Map(); // by the ids of this page's items that have never waited
let items = [];
let stopAsking = null;

const inTurn = (card, step) => queues.set(card, Promise.resolve(queues.get(card)).then(step).catch(reportError));
const textOf = (element) => element?.textContent.replace(/\s+/g, " ").trim() ?? "";
const cards = () => [...document.querySelectorAll("form.poll-card")];
const isOf = (card, item) => item.place === card.getAttribute("action");
// Selects a row, whose button may change between "add" and "drop".
const selectorOf = (row) =>
  row.matches(".none") ? ".poll-row.none" : `.poll-row:not(.none)[value="${CSS.escape(row.value)}"]`;
const rowsOf = (card) => [...card.querySelectorAll("button.poll-row")];
const rowOf = (card, item) => card.querySelector(item.row);

// Shows an error on a card for `ERROR_MS`. An empty text removes the error.
function showError(card, text) {
  errorTexts.set(card, text);
  clearTimeout(timers.get(card));
  showItems(card);
  if (!text) return;
  timers.set(card, setTimeout(showError, ERROR_MS, card, ""));
  card.querySelector(".poll-changed > span")?.replaceChildren(text); // that button covers the error line
}

// Returns the path that renders a card. `rows` names the options to keep; with "" the peer chooses them.
// The poll's own page shows all.
function pathOf(card, rows = card.dataset.rows ?? "") {
  const { id, place: cardPlace } = card.dataset;
  return `/questions/${id}/card?${new URLSearchParams({ place: cardPlace, rows: cardPlace === "page" ? "" : rows })}`;
}

// Returns the card as it is now, or null if the peer is out of reach.
async function load(card, rows) {
  const response = await ask(pathOf(card, rows));
  const text = await response?.text().catch(() => null);
  return text ? new DOMParser().parseFromString(text, "text/html").querySelector(".poll-card") : null;
}

// Copies the attributes and texts of `renewed`, which has the same structure. Leaves alone hidden fields, and
// the elements with data-local, which this module writes.
function copyInto(element, renewed) {
  if (!renewed || element.matches("[data-local], [type=hidden]")) return;
  for (const { name, value } of renewed.attributes)
    if (element.getAttribute(name) !== value) element.setAttribute(name, value);
  element.toggleAttribute("disabled", renewed.hasAttribute("disabled"));
  if (element.childNodes.length !== renewed.childNodes.length && !element.childElementCount)
    element.textContent = renewed.textContent;
  element.childNodes.forEach((node, index) => {
    const renewedNode = renewed.childNodes[index];
    if (node instanceof Element) copyInto(node, renewedNode);
    else if (node.data !== renewedNode.data) node.data = renewedNode.data;
  });
}

function replace(card, renewed) {
  card.replaceWith(renewed);
  document.dispatchEvent(new Event("inserted"));
}

// Updates a card in place, or offers the button that replaces it if its shape has changed.
function show(card, renewed) {
  const foot = card.querySelector(".poll-foot");
  if (!foot) return keepSteady(() => replace(card, renewed)); // the poll was not indexed yet
  foot.style.blockSize = `${foot.getBoundingClientRect().height}px`;
  if (card.dataset.shape === renewed.dataset.shape) copyInto(card, renewed);
  else if (!foot.querySelector(".poll-changed")) foot.append(foot.querySelector("template").content.cloneNode(true));
}

// Marks the rows as they will be once the peer has a tap.
function anticipate(card, item) {
  if (!("tap" in item.fields)) return anticipateGrid(card, item);
  const button = rowOf(card, item);
  button?.setAttribute("aria-busy", "true");
  if (!button || button.matches("[aria-disabled=true]")) return;
  const isAlone = !button.matches(".several, [name=keep]");
  for (const row of card.querySelectorAll(isAlone ? ".poll-row" : ".poll-row.none")) row.dataset.wanted = false;
  button.dataset.wanted = !("drop" in item.fields);
}

// Does the same as `anticipate` for an answer from grid.js, which says no to the dates that it lacks.
function anticipateGrid(card, { fields }) {
  const isChosen = (index) => (fields[`date-${index}`] ?? "no") !== "no";
  const hasNone = !Object.entries(fields).some(([name, choice]) => name.startsWith("date-") && choice !== "no");
  for (const row of rowsOf(card)) row.dataset.wanted = row.matches(".none") ? hasNone : isChosen(row.value);
}

// Lists the taps that need the user, beneath the card's foot.
function showStopped(card, stopped) {
  let list = card.querySelector(".outbox-list");
  if (stopped.length === 0) return list?.remove();
  list ??= card.appendChild(Object.assign(document.createElement("ul"), { className: "outbox-list" }));
  list.setAttribute("aria-live", "polite");
  fillList(list, stopped);
}

// Shows a card's items of the outbox: the marks that they will set, and why any is not sent yet.
function showItems(card) {
  const errorLine = card.querySelector(".poll-fault");
  const cardItems = items.filter((item) => isOf(card, item));
  if (!errorLine || (cardItems.length === 0 && !errorTexts.has(card))) return; // the peer may have rendered a fault
  const waiting = cardItems.filter((item) => !isStopped(item));
  for (const row of rowsOf(card)) {
    row.removeAttribute("aria-busy");
    delete row.dataset.wanted;
  }
  for (const item of waiting) anticipate(card, item);
  const late = waiting.find((item) => isAway || item.isLate || item.isVolatile || !tappedCards.has(item.id));
  if (late) for (const { id } of waiting) tappedCards.delete(id);
  errorTexts.set(card, errorTexts.get(card) ?? "");
  setText(errorLine, errorTexts.get(card) || (late ? statusOf(late) : ""));
  showStopped(
    card,
    cardItems.filter((item) => isStopped(item) && !tappedCards.has(item.id) && !isListed(item)),
  );
}

const showAll = () => cards().forEach(showItems);

// Returns the form fields to post for a tap on `button`.
function fieldsOf(card, button) {
  const fields = { ...Object.fromEntries(formData(card, button)), "outbox-replaces": card.dataset.replaces };
  const { wanted } = button.dataset;
  if (wanted && button.matches(".several")) {
    delete fields[button.name]; // it does not know of the taps that wait
    fields[wanted === "true" ? "drop" : "add"] = button.value;
  }
  return fields;
}

// Returns a typed amount with its unit, or nothing if the card takes no amount.
function amountOf(card, typed) {
  const field = card.querySelector(".poll-amount");
  if (!field) return "";
  return typed.includes(field.dataset.unit) ? typed : field.dataset.pattern.replace("{n}", () => typed);
}

// Puts a tap into the outbox, unless it repeats the last one that waits for this card.
function tap(card, button) {
  const fields = fieldsOf(card, button);
  const row = selectorOf(button);
  const cardItems = items.filter((item) => isOf(card, item));
  const last = cardItems.filter((item) => !isStopped(item)).at(-1);
  if (JSON.stringify(last?.fields) === JSON.stringify(fields)) return;
  const option = textOf(button.querySelector(".poll-label > bdi") ?? button.querySelector(".poll-label"));
  const amount = amountOf(card, fields.amount);
  const choice = amount ? `${amount} · ${option}` : option;
  const label = "drop" in fields ? texts.withdraws.replace("{choice}", () => choice) : choice;
  const title = card.querySelector(".poll-rows").getAttribute("aria-label");
  const isAlone = !button.matches(".several");
  const pollPath = card.getAttribute("action");
  const item = add({ path: pathOf(card), fields, place: pollPath, title, label, choice, row, isAlone });
  for (const old of cardItems.filter(isStopped)) if (supersedes(item, old)) discard(old.id);
  items = [...items, item];
  tappedCards.set(item.id, card);
  setTimeout(() => tappedCards.delete(item.id) && showAll(), LOOKING_MS);
  showError(card, "");
}

// Returns a hidden form with the fields of an item. The card may have been loaded again since the tap, and
// then lacks the amount and what else was entered.
export function formOf({ place, fields }) {
  const form = Object.assign(document.createElement("form"), { method: "post", action: place, hidden: true });
  for (const [name, value] of Object.entries(fields))
    form.append(Object.assign(document.createElement("input"), { type: "hidden", name, value }));
  return document.body.appendChild(form);
}

// Shows the peer's response to a tap: the updated card, a refusal, or the page that asks for consent.
async function showAnswer(card, { item, result, reason, page }) {
  // A refusal that the user sees on the card need not stay in the outbox; see `LOOKING_MS`.
  const isSeen = result === "refused" && tappedCards.get(item.id) === card && !document.hidden;
  const needsConsent =
    page.getElementById("consent") && rowOf(card, item) && (isSeen || item.resentAt) && !document.hidden;
  if (isSeen || needsConsent) await discard(item.id);
  if (needsConsent) return showsQuestion(page, formOf(item));
  const renewed = (item.path === pathOf(card) && page.querySelector(".poll-card")) || (await load(card));
  if (renewed) show(card, renewed);
  if (isSeen) showError(card, textOf(page.querySelector(".poll-fault")) || reason);
  if (result !== "done") return;
  const status = textOf(card.querySelector(".poll-status"));
  const label = "drop" in item.fields ? texts.withdrawn : card.dataset.saved;
  const saved = `${label}${card.dataset.colon}${item.choice}`;
  card.querySelector(".poll-foot > [aria-live=polite]").textContent = `${saved}. ${status}`;
}

document.addEventListener("submit", (event) => {
  const { target: card, submitter: button, timeStamp } = event;
  if (!button?.matches(".poll-row")) return;
  const isDouble = timeStamp - tappedAt.get(button) < DOUBLE_TAP_MS;
  if (!isDouble) {
    tap(card, button);
    tappedAt.set(button, timeStamp);
  }
  event.preventDefault();
});

// The people under "Only if certain people take part" wait for Save or a tap on a step. Saved one by one, a
// list that is half changed could complete the pledge for good.
document.addEventListener("change", ({ target }) => {
  if (target.matches("#with [type=checkbox]")) stopAsking ??= askBeforeLeaving();
});

function endAsking({ target }) {
  if (!target.matches(".poll-card")) return;
  stopAsking?.();
  stopAsking = null;
}

document.addEventListener("submit", endAsking, { capture: true });

// With several steps, Enter in the amount keeps the step that the owner has chosen, or leads to the choice.
document.addEventListener("keydown", (event) => {
  const { target, key, isComposing } = event;
  if (key !== "Enter" || isComposing || !target.matches?.(".poll-amount > input")) return;
  const steps = rowsOf(target.form);
  if (steps.length < 2) return;
  event.preventDefault(); // or the same key would press the step that gets the focus
  const chosen = steps.find((step) => step.matches("[aria-pressed=true]"));
  if (chosen) chosen.click();
  else steps[0].focus();
});

document.addEventListener("outbox-answer", ({ detail }) => {
  for (const card of cards()) if (isOf(card, detail.item)) inTurn(card, () => showAnswer(card, detail));
});

// live.js passes on the card's current stamp. The card is fetched only if its own differs.
document.addEventListener("answer", ({ target: card, detail: stamp }) => {
  if (card.dataset.each !== "circles.cards") return;
  inTurn(card, async () => {
    const renewed = stamp !== card.dataset.stamp && (await load(card));
    if (renewed) show(card, renewed);
  });
});

document.addEventListener("click", ({ target }) => {
  const card = target.closest(".poll-changed")?.form;
  if (!card) return;
  if (card.dataset.place === "page") return location.assign(card.action);
  inTurn(card, async () => {
    const renewed = await load(card, "");
    if (!renewed) return probe();
    replace(card, renewed);
    renewed.querySelector("a").focus({ preventScroll: true });
  });
});

watch((allItems) => {
  items = allItems;
  keepSteady(showAll);
});
document.addEventListener("peer", showAll);
document.addEventListener("inserted", showAll);
