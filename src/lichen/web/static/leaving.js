// Asks before the user leaves a page that holds something unsent.
//
// iOS never shows the browser's own question, so links and forms ask as well, with the text in data-leaving.

import { isFormAway, isLinkAway } from "./navigation.js";
import { textsOf } from "./sent_form.js";
import { beginNote, endNote } from "./unsent_notes.js";

const reasons = new Map();
let hasAgreed = false;

// Asks until the returned function is called. `discard` is called if the user agrees to leave.
export function askBeforeLeaving(discard) {
  const reason = Symbol();
  reasons.set(reason, discard);
  hasAgreed = false;
  addEventListener("beforeunload", askAtUnload);
  addEventListener("click", askAtLink);
  addEventListener("submit", askAtForm);
  return () => {
    reasons.delete(reason);
    if (reasons.size) return;
    removeEventListener("beforeunload", askAtUnload);
    removeEventListener("click", askAtLink);
    removeEventListener("submit", askAtForm);
  };
}

// Like `askBeforeLeaving`, for a form that waits to be sent. Its button is marked as busy meanwhile. If the
// page is left, a note remains for a later page; see unsent_notes.js.
export function markWaiting(form, button, discard) {
  const stopAsking = askBeforeLeaving(discard);
  const texts = textsOf(form, button);
  let note = texts && beginNote({ wasPosted: false }, texts);
  const lose = () => {
    note = null; // it stays
    discard(); // or the Back button would send it
  };
  button?.setAttribute("aria-busy", "true");
  addEventListener("pagehide", lose);
  return () => {
    stopAsking();
    endNote(note);
    button?.removeAttribute("aria-busy");
    removeEventListener("pagehide", lose);
  };
}

function askAtUnload(event) {
  // The page of a session that has ended is hidden, and must go.
  if (!hasAgreed && !document.body.hidden) {
    event.preventDefault();
    event.returnValue = "unsent"; // Chrome needs it before version 119
  }
  hasAgreed = false;
}

function askAtLink(event) {
  if (isLinkAway(event)) ask(event);
}

function askAtForm(event) {
  if (isFormAway(event)) ask(event);
}

function ask(event) {
  const question = document.querySelector("[data-leaving]")?.dataset.leaving;
  if (event.defaultPrevented || !question) return;
  hasAgreed = confirm(question);
  if (hasAgreed) for (const discard of reasons.values()) discard?.();
  else event.preventDefault();
}
