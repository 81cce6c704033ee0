// Opens the menu behind a link with data-menu in place. Without this module it is a page of its own.
//
// The entries are the element .menu of that page, so a page of many messages carries none of them.
// A button with data-done closes the menu and reports that text; any other shows the menu again.

import { formData } from "./compat.js";
import { ask } from "./reach.js";

const TOLD_MS = 4000;

const dialog = Object.assign(document.createElement("dialog"), { className: "menu-dialog" });
const toast = document.createElement("p");
toast.setAttribute("role", "status");
let opener = null;
let isBusy = false;
let timer = null;

function showToast(textContent) {
  clearTimeout(timer);
  Object.assign(toast, { textContent, className: textContent ? "toast" : "vh" });
  if (textContent) timer = setTimeout(showToast, TOLD_MS, "");
}

// Returns the response page, or null if the peer does not respond or is still being asked.
async function load(...request) {
  if (isBusy) return null;
  isBusy = true;
  const response = await ask(...request);
  const text = await response?.text().catch(() => null);
  isBusy = false;
  if (text) return { page: new DOMParser().parseFromString(text, "text/html"), isOk: response.ok };
  finish(document.querySelector(".bar-state").dataset.gone);
  return null;
}

const entries = () => [...dialog.querySelectorAll(".menu-item")];

// Puts the menu below its link if there is space, else as far down as it fits. On a phone it is at the
// bottom.
function position() {
  const { left, right, bottom } = opener.getBoundingClientRect();
  const { offsetWidth, offsetHeight } = dialog;
  const within = (wanted, most) => `${Math.max(8, Math.min(wanted, most - 8))}px`;
  dialog.style.setProperty(
    "--x",
    within(document.dir === "rtl" ? innerWidth - right : left, innerWidth - offsetWidth - 16),
  );
  dialog.style.setProperty("--y", within(bottom, innerHeight - offsetHeight));
}

async function open(link) {
  if (!toast.isConnected) (showToast(""), document.body.append(toast));
  const loaded = await load(link.href, { cache: "no-store" });
  const menu = loaded?.page.querySelector(".menu");
  if (!menu) return loaded && location.assign(link.href); // the session has ended, for example
  opener = link;
  dialog.setAttribute("aria-label", link.getAttribute("aria-label") ?? link.textContent);
  dialog.replaceChildren(menu);
  document.body.appendChild(dialog).showModal();
  position();
}

function finish(text) {
  dialog.close();
  showToast(text);
}

dialog.addEventListener("submit", async (event) => {
  event.preventDefault();
  const { target: form, submitter } = event;
  const loaded = await load(form.action, { method: "POST", body: new URLSearchParams(formData(form, submitter)) });
  if (!loaded) return;
  const { page, isOk } = loaded;
  if (isOk && submitter.dataset.done) return finish(submitter.dataset.done);
  if (isOk) {
    dialog.replaceChildren(page.querySelector(".menu"));
    dialog.querySelector("[open] .input")?.focus();
  } else {
    const alert = page.querySelector("main [role=alert]");
    if (!alert) return location.assign(opener.href);
    dialog.querySelector(".unsent")?.remove();
    form.after(Object.assign(document.createElement("p"), { className: "unsent", textContent: alert.textContent }));
    form.nextElementSibling.setAttribute("role", "alert");
  }
  position();
});
dialog.addEventListener("click", ({ target }) => {
  const copyEntry = target.closest("summary[data-copies]")?.dataset;
  // If the browser refuses, the entry has opened and shows the link.
  if (copyEntry)
    navigator.clipboard?.writeText(copyEntry.copies).then(
      () => finish(copyEntry.done),
      () => null,
    );
  else if (target === dialog || target.closest("a")) dialog.close();
});
dialog.addEventListener("keydown", (event) => {
  const [items, index] = [entries(), entries().indexOf(event.target)];
  const next = { ArrowDown: index + 1, ArrowUp: index - 1, Home: 0, End: -1 }[event.key];
  if (next === undefined || index < 0) return;
  event.preventDefault();
  items.at(next % items.length).focus();
});
dialog.addEventListener("toggle", () => dialog.open && position(), true);
dialog.addEventListener("close", () => dialog.open || dialog.remove());

document.addEventListener("click", (event) => {
  const link = event.target.closest("a[data-menu]");
  if (!link || event.ctrlKey || event.metaKey || event.shiftKey) return;
  event.preventDefault();
  open(link);
});
