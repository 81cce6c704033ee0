// Shows the items of the outbox with the parts of web/outbox.html: in [data-outbox-list] if the page has one,
// and for the modules of chats and cards. The list also has the lost notes of unsent_notes.js. This module
// needs no network.

import {
  canSend,
  discard,
  hasLeft,
  mayHaveArrived,
  resend,
  supersedes,
  texts,
  waiting,
  watch,
} from "./outbox_store.js";
import { dismiss } from "./sent_form.js";
import { keepSteady } from "./steady.js";
import { watchLost } from "./unsent_notes.js";

const openedAt = Date.now();
const section = document.querySelector("[data-outbox-list]");
const progress = new Map(); // by the ids of the items with files that this page is sending
const waitedIds = new Set(); // of the items that this page has seen waiting
let listed = [];
let lost = [];

// Whether an item will not be sent by itself.
export const isStopped = (item) => hasLeft || item.state !== "waiting";

export function copyOf(selector) {
  return document.importNode(document.getElementById("outbox-parts").content.querySelector(selector), true);
}

// Screen readers repeat a text that is set again.
export function setText(element, text) {
  if (element.textContent !== text) element.textContent = text;
}

function stateOf(item) {
  if (item.state === "doubtful" && item.reason !== texts.old) return ""; // the peer's reason says it
  if (mayHaveArrived(item)) return texts.unconfirmed;
  if (!isStopped(item)) return texts.waiting;
  return item.reason?.startsWith(texts.refused.slice(0, -1)) ? "" : texts.refused; // "Not sent: …"
}

const digitsOf = (number) => number.toLocaleString(document.documentElement.lang);
const countOf = (text, count, item) =>
  text.replace("{all}", digitsOf(item.fileCount)).replace(/{\w+}/, digitsOf(count));
const isolated = (name) => `\u2068${name}\u2069`; // a name may be written in the other direction

// Returns the sentence that counts and names an item's lost files.
export function missingOf(item) {
  const count = countOf(texts.missing, item.lostCount, item);
  return item.lostNames ? `${count} (${item.lostNames.map(isolated).join(", ")})` : count;
}

const isAllLost = (item) => item.lostCount > 0 && item.lostCount === item.fileCount && !item.fields.text.trim();

// Returns the sentences that tell the user how far an item has got, and why it is not sent.
export function statusOf(item, isOnItsWay = false) {
  const isSending = isOnItsWay || progress.has(item.id);
  const parts = isSending ? [texts.sending] : [stateOf(item), item.reason];
  if (item.lostCount) parts.push(missingOf(item));
  if (item.isVolatile) parts.push(texts.volatile);
  else if (isSending && item.files.length) parts.push(texts.uploads);
  if (isSending && item.fileCount > 1) parts.push(countOf(texts.added, item.fileCount - item.files.length, item));
  return parts.filter(Boolean).join(" ");
}

// Whether a waiting tap takes the place of an earlier one in a list. Both are still sent, in their order.
function covers(item, old) {
  if (isStopped(item) || isStopped(old)) return false;
  return item.isForm ? item.isAlone && old.place === item.place && old.at < item.at : supersedes(item, old);
}

// Discards an item with the taps that it covers, which the user no longer sees.
async function discardRow(item) {
  const covered = (await waiting()).filter((old) => covers(item, old));
  await Promise.all([...covered, item].map(({ id }) => discard(id)));
}

function showActions(element, item) {
  const resendButton = element.querySelector("[data-resend]");
  const consentButton = element.querySelector("[data-consent]");
  const discardButton = element.querySelector("[data-discard]");
  const isBetterDropped = isStopped(item) && Boolean(item.row || item.isFinal || mayHaveArrived(item));
  const maySend = isStopped(item) && canSend && !item.isFinal && !isAllLost(item);
  resendButton.hidden = !maySend || Boolean(item.question);
  setText(resendButton, item.lostCount ? texts.without : texts.again);
  resendButton.classList.toggle("quiet", isBetterDropped || item.lostCount > 0);
  resendButton.onclick = () => resend(item);
  consentButton.hidden = !maySend || !item.consent;
  setText(consentButton, item.consent ?? "");
  consentButton.onclick = () => resend(item, { hasConsent: true });
  setText(discardButton, mayHaveArrived(item) && !item.isNote ? texts.stop : texts.discard);
  discardButton.classList.toggle("quiet", !isBetterDropped);
  discardButton.onclick = () => (item.isNote ? dismiss(item.id) : discardRow(item));
}

// Fills in the parts that a row of the list, a bubble and a card have in common.
export function describe(element, item, isOnItsWay = false) {
  const bar = element.querySelector("progress");
  bar.hidden = !progress.has(item.id);
  bar.value = progress.get(item.id) || 0;
  setText(element.querySelector("[data-status]"), statusOf(item, isOnItsWay));
  element.classList.toggle("outbox-stopped", isStopped(item));
  element.classList.toggle("outbox-warned", Boolean(item.consent));
  showActions(element, item);
}

function rowOf(item) {
  const row = copyOf("li");
  row.dataset.item = item.id;
  row.querySelector("a").href = item.place;
  row.querySelector("a > bdi").textContent = item.title;
  row.querySelector("[data-label]").textContent = item.label;
  return row;
}

// Makes a list show `items`. Rows that stay are not replaced, so that they keep the focus.
export function fillList(list, items) {
  const rows = new Map([...list.children].map((row) => [row.dataset.item, row]));
  for (const item of items) {
    if (items.some((later) => covers(later, item))) continue;
    describe(rows.get(item.id) ?? list.appendChild(rowOf(item)), item);
    rows.delete(item.id);
  }
  for (const row of rows.values()) row.remove();
}

// A tap on this page is shown on its card, which a new row above it would move.
const isOnCard = (item) => item.at >= openedAt && document.querySelector(`[data-steady][action="${item.place}"]`);
// A row that has waited on this page stays when it is refused, or it would seem to have been sent.
const belongsHere = (item) =>
  section.dataset.outboxList === "whole" || item.place === location.pathname || waitedIds.has(item.id);
export const isListed = (item) => Boolean(section) && belongsHere(item) && !isOnCard(item);

// Returns a lost note in the form of an item, for the list. What a closed page has left cannot be sent from
// here. Without texts, nothing more is known of it.
function itemOfNote({ key, place, title, label = "", wasPosted }) {
  return {
    id: key,
    place: location.origin + place,
    title: title || texts.closed,
    label,
    state: "refused",
    reason: wasPosted ? texts.check : texts.repeat,
    wasDoubtful: wasPosted,
    isFinal: true,
    isNote: true,
  };
}

function showList() {
  keepSteady(() => {
    fillList(section.querySelector("ul"), [...listed, ...lost]);
    section.hidden = listed.length + lost.length === 0;
  });
}

if (section) {
  watch((items) => {
    for (const item of items) if (!isStopped(item)) waitedIds.add(item.id);
    listed = items.filter(isListed);
    showList();
  });
  watchLost((notes) => {
    lost = notes.map(itemOfNote);
    showList();
  });
}

document.addEventListener("outbox-progress", ({ detail: { item, fraction } }) => {
  if (fraction === null) progress.delete(item.id);
  else progress.set(item.id, fraction);
  if (section) showList();
});
