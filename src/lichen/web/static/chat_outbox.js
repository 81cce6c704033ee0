// Shows a chat's items of the outbox below its lines, in [data-outbox]. Each has a *bubble*, a copy of the
// template #chat-waiting. The bubble of a sent item stays until chat_lines.js has the lines that replace it.

import { hasDrafts, isEmpty, notices, takeBack } from "./chat_composer.js";
import { forget } from "./chat_drafts.js";
import { inTurn, path, refresh } from "./chat_lines.js";
import { describe, isStopped } from "./outbox_list.js";
import { texts, waitsFor, watch } from "./outbox_store.js";
import { isAway } from "./reach.js";

// Groups of digits that begin with + or a zero. The peer's rule, in text/contact_details.py, finds more.
const PHONE_NUMBER = /(^|[^\p{Nd}:./-])([+0\u0660\u06f0](?:[ ()-]{0,2}\p{Nd}){6,})(?![\p{Nd}:])/gu;

const pending = document.querySelector("[data-outbox]");
const bubbles = new Map(); // by the item's id
let items = [];

const isMessage = (item) => !item.isForm && !["react", "delete"].includes(item.fields.act);
const isUploading = (item) => !isStopped(item) && item.files.length > 0;

// Right-to-left text would show the groups of a phone number backwards.
function withOrderedNumbers(text) {
  const pieces = text.split(PHONE_NUMBER); // each third one is a number
  const leftToRight = (textContent) => Object.assign(document.createElement("bdo"), { dir: "ltr", textContent });
  return pieces.map((piece, index) => (index % 3 === 2 ? leftToRight(piece) : piece));
}

function addBubble(item) {
  const bubble = document.importNode(document.getElementById("chat-waiting").content.firstElementChild, true);
  bubble.querySelector(".voice").replaceChildren(...withOrderedNumbers(item.label));
  bubbles.set(item.id, bubble);
  return pending.appendChild(bubble);
}

function showItem(item) {
  const bubble = bubbles.get(item.id) ?? addBubble(item);
  if ("sent" in bubble.dataset) return;
  const uploads = items.filter((earlier) => earlier.at < item.at && isUploading(earlier));
  const isBehind = !isStopped(item) && uploads.some((earlier) => waitsFor(item, earlier));
  const isOnItsWay = !(isStopped(item) || isBehind || item.isLate || item.isVolatile || isAway);
  const edit = bubble.querySelector("[data-edit]");
  describe(bubble, isBehind ? { ...item, reason: texts.behind } : item, isOnItsWay);
  bubble.hidden = isOnItsWay && item.fields.act === "react";
  bubble.querySelector(".outbox-actions").hidden = isOnItsWay && item.files.length === 0;
  edit.hidden = !hasDrafts || item.state !== "refused" || !isMessage(item) || Boolean(item.isFinal);
  edit.onclick = () => {
    edit.disabled = true;
    takeBack(item);
  };
}

// The next refresh replaces the bubble with the message's line.
function markSent(bubble) {
  bubble.toggleAttribute("data-sent", true);
  bubble.querySelector("[data-status]").textContent = "";
  bubble.querySelector(".outbox-actions").hidden = true;
}

watch((allItems) => {
  items = allItems.filter((item) => item.place === path);
  items.forEach(showItem);
  const gone = [...bubbles].filter(([id]) => !items.some((item) => item.id === id));
  for (const [id, bubble] of gone) {
    bubbles.delete(id);
    if (!("sent" in bubble.dataset)) bubble.remove(); // it was discarded, or sent by another page
  }
  const isReplaced = ([, bubble]) => "sent" in bubble.dataset && !bubble.isConnected;
  if (gone.length) inTurn(() => gone.every(isReplaced) || refresh());
});

document.addEventListener("peer", () => items.forEach(showItem));
document.addEventListener("outbox-progress", () => items.forEach(showItem));

document.addEventListener("outbox-answer", ({ detail: { item, result, page } }) => {
  if (!bubbles.has(item.id)) return;
  if (result === "done") {
    if (!item.isForm) forget(item.fields.draft);
    return markSent(bubbles.get(item.id));
  }
  // If the peer asks whom a name means, the message goes back into an empty composer, with that question.
  const question = page.getElementById(notices.id);
  if (!question?.querySelector("input") || !hasDrafts || !isEmpty() || document.hidden) return;
  notices.replaceChildren(...question.childNodes);
  takeBack(item);
});
