// Finds out whether the last form of this tab got its answer.
//
// A lost answer ends on the browser's error page, where no script runs. So a form is noted when it
// goes out, and the next page judges by the way in which it was reached.

const KEY = "sent form";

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

// For a form with the field "once".
export function noteSent(form, owner) {
  write({ owner, page: location.pathname, action: actionOf(form), once: form.elements.once.value });
}

// To be called when no answer can come any more.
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
  const forms = [...document.forms].filter((form) => form.elements.once && actionOf(form) === note.action);
  for (const form of forms) if (!form.dataset.keep) form.elements.once.value = note.once;
  write(forms.length ? null : { ...note, isUnanswered: true, isTold: true });
  return forms.length > 0 || !note.isTold;
}

// Reloading the error page sends the form again, and leads to its answer.
function isAnswerTo(note) {
  const { type, redirectCount } = performance.getEntriesByType("navigation")[0] ?? {};
  if (note.isUnanswered || type === "back_forward" || !document.referrer.startsWith(location.origin)) return false;
  return type !== "reload" || redirectCount > 0 || location.pathname !== note.page;
}

const last = read();
if (last && isAnswerTo(last)) write(null);
else noteUnanswered();
