// Reacting without leaving the page. Without this module a reaction loads the page again, and the
// choice of emoji is a page of its own. That page is where the dialog and the new counts come from.
//
// A *control* is the form .reacts beneath one message.

import { formData } from "../compat.js";
import { showsQuestion } from "../consent.js";

const dialog = document.createElement("dialog");
dialog.setAttribute("aria-labelledby", "reactions-title");
let dialogControl = null;
const busy = new WeakSet();

// Returns the response page. On failure, returns null and shows an error after `near`.
async function load(near, ...request) {
  near.parentElement.querySelector(".unsent")?.remove();
  try {
    const response = await fetch(...request);
    return new DOMParser().parseFromString(await response.text(), "text/html");
  } catch {
    const textContent = document.querySelector(".bar-state").dataset.gone;
    near.after(Object.assign(document.createElement("span"), { className: "unsent", textContent }));
    near.nextElementSibling.setAttribute("role", "alert");
    return null;
  }
}

// Opens the dialog with the emoji that `page` offers for a control's message.
function showChoices(control, page) {
  dialogControl = control;
  dialog.replaceChildren(...page.querySelector("[data-choice]").children);
  if (!dialog.open) document.body.appendChild(dialog).showModal();
  (dialog.querySelector("[aria-invalid]") ?? dialog.querySelector(".react")).focus();
}

// Posts a reaction from a control or from the dialog, and shows the new counts or the refusal.
async function send(form, button) {
  const control = dialog.contains(form) ? dialogControl : form;
  const body = new URLSearchParams(formData(form, button));
  body.set("back", control.querySelector("a").pathname + "?reactions");
  const page = await load(form, form.action, { method: "POST", body });
  if (!page || showsQuestion(page, form, button)) return;
  // The session has ended, for example: the page of the reactions says so.
  if (!page.querySelector("[data-choice]")) return location.assign(control.querySelector("a").href);
  if (page.querySelector("[data-choice] [role=alert]")) return showChoices(control, page);
  dialog.close();
  const hadFocus = control.contains(document.activeElement);
  control.replaceChildren(...page.querySelector(".reacts").children);
  if (hadFocus) control.querySelector("button").focus({ preventScroll: true });
}

document.addEventListener("submit", (event) => {
  const form = event.target;
  if (!form.matches(".acts > .reacts") && !dialog.contains(form)) return;
  event.preventDefault();
  if (busy.has(form)) return;
  busy.add(form);
  send(form, event.submitter).finally(() => busy.delete(form));
});

document.addEventListener("click", async (event) => {
  const control = event.target.closest(".acts > .reacts");
  // The second half of a double click would withdraw the reaction, or choose one unseen.
  if ((control || event.target.closest("dialog .react")) && event.detail > 1) return event.preventDefault();
  const link = event.target.closest("a");
  if (!control || !link || event.ctrlKey || event.metaKey || event.shiftKey) return;
  event.preventDefault();
  const page = await load(control, link.href);
  if (page?.querySelector("[data-choice]")) showChoices(control, page);
  else if (page) location.assign(link.href);
});

dialog.addEventListener("click", (event) => {
  if (!event.target.closest("[data-close]")) return;
  event.preventDefault();
  dialog.close();
});
