// Asks before the user leaves items of the outbox behind: by signing out, or by leaving a page that
// could not store them. iOS ignores "beforeunload", so the page's own links and forms wait here.
//
// data-leaves marks further forms and links, if it says what becomes of the items. Whoever joins or signs in
// beside the present user is not asked, since the items are not theirs.

import { submit } from "./compat.js";
import { copyOf, fillList } from "./outbox_list.js";
import { needsPage, stored, texts, waiting } from "./outbox_store.js";

const CHANGES_USER = /^\/(leave|switch)(\/|$)/;
const ENDS_MEMBERSHIP = /^\/account\/move-out$|^\/circles\/moving-away$|.\/leave$/;
const ALLOWED_MS = 10_000; // time for the browser to begin leaving

let allowed = null; // the link or form that the user goes on with

// Returns the warning of what happens to the items if this form is sent. Falsy if the form does not affect
// them.
function warningOf(form) {
  const { pathname } = new URL(form.getAttribute("action") ?? "", location.href);
  // A form with the field "others" signs out the other browsers, and not this one.
  if (form.getAttribute("method") !== "post" || form.elements.others) return "";
  if (ENDS_MEMBERSHIP.test(pathname)) return texts.ends;
  return form.dataset.leaves || (CHANGES_USER.test(pathname) && texts.stays);
}

// Lists the items in a dialog, and resolves to whether the user leaves anyway. After Escape it never
// resolves.
function confirmLeaving(items, warning) {
  const dialog = copyOf("dialog");
  dialog.querySelector("[data-warning]").textContent = warning;
  fillList(dialog.querySelector("ul"), items);
  for (const link of dialog.querySelectorAll("a")) link.removeAttribute("href");
  for (const actions of dialog.querySelectorAll(".outbox-actions")) actions.remove();
  document.body.append(dialog);
  dialog.showModal();
  dialog.oncancel = () => dialog.remove();
  return new Promise((resolve) => {
    dialog.onclick = ({ target }) => {
      if (!target.matches("button")) return;
      dialog.close();
      dialog.remove();
      resolve(target.value === "leave");
    };
  });
}

// Stops a link or form until storing has ended. Then calls `proceed`, after asking if items are at stake.
async function holdAndAsk(event, element, warning, proceed) {
  event.preventDefault();
  event.stopPropagation();
  await stored();
  const items = (await waiting()).filter((item) => warning || item.isVolatile);
  if (items.length && !(await confirmLeaving(items, needsPage() ? texts.loses : warning))) return;
  allowed = element;
  setTimeout(() => (allowed = null), ALLOWED_MS);
  setTimeout(proceed); // a form cannot be submitted during its own event
}

function checkForm(event) {
  const { target: form, submitter } = event;
  if (event.defaultPrevented || form === allowed) return;
  const warning = warningOf(form);
  if (warning || needsPage()) holdAndAsk(event, form, warning, () => submit(form, submitter));
}

function checkLink(event) {
  const link = event.target.closest("a[href]:not([href^='#'], [target], [download])");
  const isPlain = !(event.defaultPrevented || event.ctrlKey || event.metaKey || event.shiftKey);
  if (!link || link === allowed || !isPlain) return;
  if (link.dataset.leaves || needsPage()) holdAndAsk(event, link, link.dataset.leaves, () => link.click());
}

// Listens after the document's other listeners, which may keep the page from being left.
function listenLast(name, listener) {
  const moveToEnd = () => {
    document.removeEventListener(name, listener);
    document.addEventListener(name, listener);
  };
  addEventListener(name, moveToEnd, { capture: true });
}

listenLast("submit", checkForm);
listenLast("click", checkLink);

addEventListener("beforeunload", (event) => {
  if (allowed || !needsPage()) return;
  event.preventDefault();
  event.returnValue = texts.loses;
});
