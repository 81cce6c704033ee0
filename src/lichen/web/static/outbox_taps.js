// Puts a form with data-tap into the outbox if it cannot be sent at once.
//
// Such a form has no files and no draft, and publishes its messages together. While the peer
// answers, it is sent like any other, so that a question or a refusal has its own page.
// Otherwise it gets the event "outbox-taken", once its fields have been read.
// With data-tap="answer", the form replaces every earlier answer from its page.

import { formData } from "./compat.js";
import { add, canSend, discard, stored, watch } from "./outbox_store.js";
import { textsOf } from "./sent_form.js";

const list = document.querySelector("[data-outbox-list], [data-outbox]");
let items = [];

const isWaiting = (item) => item.state === "waiting";
// The taps on a question's card have the path of its form as their place.
const actionOf = (item) => (item.row ? item.place : item.path);
const itemsOf = (form) => items.filter((item) => actionOf(item) === form.getAttribute("action"));

export const canKeep = (form) => canSend && Boolean(list) && "tap" in form.dataset;
export const hasWaiting = (form) => itemsOf(form).some(isWaiting);

export function discardStopped(form) {
  for (const item of itemsOf(form)) if (!isWaiting(item)) discard(item.id);
}

// Adds a form to the outbox, unless it repeats the last one that waits with the same action.
export async function keepTap(form, button) {
  const fields = Object.fromEntries(formData(form, button));
  const last = itemsOf(form).filter(isWaiting).at(-1);
  if (JSON.stringify(last?.fields) !== JSON.stringify(fields)) {
    const path = form.getAttribute("action");
    const texts = textsOf(form, button);
    const place = location.pathname;
    const isAlone = form.dataset.tap === "answer";
    items = [...items, add({ path, fields, place, isForm: true, isAlone, choice: texts?.label, ...texts })];
  }
  form.dispatchEvent(new Event("outbox-taken"));
  await stored();
  // The list may be out of sight, and the part around the button is not renewed while it has the focus.
  list.tabIndex = -1;
  list.focus();
}

if (list) watch((allItems) => (items = allItems));
