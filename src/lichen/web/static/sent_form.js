// Finds out whether the last form of this tab got its answer.
//
// A lost answer ends on the browser's error page, where no script runs. So a form is noted in sessionStorage
// when it goes out, and the next page judges by the way in which it was reached. The note's `key` names a
// second, lasting note in unsent_notes.js. fallback.js writes both for a tap that the modules do not see.

import { beginNote, checksumOf, endNote, endRepeated, idOf } from "./unsent_notes.js";

const KEY = "sent form";
// The answer to these may be a file, or a page without this module.
const UNWATCHED_PATH = /^\/(account|join|leave|publishing|quit|sign-in|switch|wait)(\/|$)|\.[a-z\d]{1,5}$/i;
// Fields for recovery words, codes and invites have no spell check.
const TYPED_FIELDS = ":is(textarea, input:not([type]), [type=text], [type^=date]):not([spellcheck=false], [name=zone])";

const actionOf = (form) => form.getAttribute("action") ?? location.pathname;

function read() {
  try {
    return JSON.parse(sessionStorage.getItem(KEY));
  } catch {
    return null;
  }
}

function write(note) {
  try {
    if (note) sessionStorage.setItem(KEY, JSON.stringify(note));
    else sessionStorage.removeItem(KEY);
  } catch {
    // The storage is full or forbidden, so the next page says nothing.
  }
}

const lineOf = (element) => element?.innerText.replace(/\s+/g, " ").trim();
const valueOf = ({ type, value }) => (type === "datetime-local" ? value.replace("T", " ") : value.trim());

// A preview, and a form with data-only-shows, lead to a page and send nothing to anybody.
const onlyShows = (form, button) => button?.value === "preview" || "onlyShows" in form.dataset;

// Returns the {title, label} by which the user knows a form, or null if its answer is not watched.
// With data-leaves, that may be at another address. data-subject, or else the button's description,
// tells apart the forms of a page that have the same button. data-label replaces the whole label.
export function textsOf(form, button) {
  const { pathname } = new URL(button?.getAttribute("formaction") ?? actionOf(form), location.href);
  const method = button?.getAttribute("formmethod") ?? form.getAttribute("method");
  if (method !== "post" || "leaves" in form.dataset || UNWATCHED_PATH.test(pathname)) return null;
  if (onlyShows(form, button)) return null;
  const typed = [...form.querySelectorAll(TYPED_FIELDS)].map(valueOf).filter(Boolean);
  const subject = form.dataset.subject ?? lineOf(document.getElementById(button?.getAttribute("aria-describedby")));
  const buttonText = [lineOf(button), subject].filter(Boolean).join("\n");
  return { title: lineOf(document.querySelector("h1")), label: form.dataset.label ?? (typed.join("\n") || buttonText) };
}

// Notes a form that is about to be posted, and adds the note's id to its fields.
export function noteSent(form, owner, texts) {
  const last = read();
  if (last?.action === actionOf(form) && !last.isUnanswered) endNote(last.key); // a second tap
  const key = beginNote({ wasPosted: true }, texts);
  const checksum = checksumOf(texts);
  endRepeated({ key, checksum });
  form.addEventListener("formdata", ({ formData }) => formData.set("form-note", idOf(key)), { once: true });
  write({ key, checksum, owner, page: location.pathname, action: actionOf(form), once: form.elements.once?.value });
}

// Ends a note that the user has dealt with, and the warnings about its form.
export function dismiss(key) {
  endNote(key);
  if (read()?.key === key) write(null);
}

// Marks the noted form as unanswered. To be called when no answer can come any more.
export function noteUnanswered() {
  const note = read();
  if (note) write({ ...note, isUnanswered: true });
}

// Returns whether to warn that this owner's last form got no answer: on the next page, and on the
// next one with that form. The form gets its token back, by which the peer knows a repetition.
// Drafts have their own rule for that.
export function takeUnanswered(owner) {
  const note = read();
  if (!note || note.owner !== owner) return false;
  const hasToken = (form) => note.once && form.elements.once && actionOf(form) === note.action;
  const forms = [...document.forms].filter(hasToken);
  for (const form of forms) if (!form.dataset.keep) form.elements.once.value = note.once;
  write(forms.length ? null : { ...note, isUnanswered: true, isTold: true });
  return forms.length > 0 || !note.isTold;
}

// Returns whether this page is the answer to the noted form. Reloading the error page sends the form again,
// and leads to its answer.
function isAnswerTo(note) {
  const { type, redirectCount } = performance.getEntriesByType("navigation")[0] ?? {};
  if (note.isUnanswered || type === "back_forward" || !document.referrer.startsWith(location.origin)) return false;
  return type !== "reload" || redirectCount > 0 || location.pathname !== note.page;
}

function judge(note) {
  // The form's own page began this, but may have been replaced before the database answered.
  if (note) endRepeated(note);
  if (!note || !isAnswerTo(note)) return noteUnanswered();
  endNote(note.key);
  write(null);
}

judge(read());
