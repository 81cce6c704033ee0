// Shows the items of the outbox with the parts of web/outbox.html. This module needs no network.

import { discard, owner, resend, texts, watch } from "./outbox_store.js";
import { keepSteady } from "./steady.js";

const openedAt = Date.now();

export const isStopped = (item) => item.state !== "waiting";

export function copyOf(selector) {
  return document.importNode(document.getElementById("outbox-parts").content.querySelector(selector), true);
}

// Screen readers repeat a text that is set again.
export function setText(element, text) {
  if (element.textContent !== text) element.textContent = text;
}

export function statusOf(item) {
  const isSaid = item.reason?.startsWith(texts.refused.slice(0, -1)); // "Not sent: …"
  const state = { waiting: texts.waiting, refused: !isSaid && texts.refused }[item.state];
  return [state, item.reason, item.isVolatile && texts.volatile].filter(Boolean).join(" ");
}

// Fills in the parts that a row of the list, a bubble and a card have in common.
export function describe(element, item, status = statusOf(item)) {
  const again = element.querySelector("[data-resend]");
  setText(element.querySelector("[data-status]"), status);
  element.classList.toggle("outbox-stopped", isStopped(item));
  again.hidden = !isStopped(item) || !owner;
  again.onclick = () => resend(item);
  element.querySelector("[data-discard]").onclick = () => discard(item.id);
}

function rowOf(item) {
  const row = copyOf("li");
  row.dataset.item = item.id;
  row.querySelector("a").href = item.place;
  row.querySelector("a > bdi").textContent = item.title;
  row.querySelector("[data-label]").textContent = item.label;
  return row;
}

// Rows that stay are not replaced, so that they keep the focus.
export function fillList(list, items) {
  const rows = new Map([...list.children].map((row) => [row.dataset.item, row]));
  for (const item of items) {
    describe(rows.get(item.id) ?? list.appendChild(rowOf(item)), item);
    rows.delete(item.id);
  }
  for (const row of rows.values()) row.remove();
}

// A tap on this page is shown on its card, which a new row above it would move.
const isOnCard = (item) => item.at >= openedAt && document.querySelector(`[data-steady][action="${item.place}"]`);

for (const section of document.querySelectorAll("[data-outbox-list]")) {
  watch((items) => {
    const listed = items.filter((item) => !isOnCard(item));
    keepSteady(() => {
      fillList(section.querySelector("ul"), listed);
      section.hidden = listed.length === 0;
    });
  });
}
