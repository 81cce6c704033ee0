// Shows the peer's preview of a question (#preview in its response) in a dialog above the form, so that every
// way back keeps what was entered. Without this module, and for an error, the form is sent and a page
// answers.

import { submit } from "../compat.js";
import { ask } from "../reach.js";

const button = document.querySelector("button[value=preview]");
const dialog = document.body.appendChild(document.createElement("dialog"));
dialog.setAttribute("aria-label", button.textContent);

async function fetchPreview() {
  const body = new URLSearchParams(new FormData(button.form));
  body.set(button.name, button.value);
  const response = await ask(button.form.action, { method: "POST", body });
  const text = (await response?.text().catch(() => "")) ?? "";
  return new DOMParser().parseFromString(text, "text/html").getElementById("preview");
}

button.addEventListener("click", async (event) => {
  event.preventDefault();
  if (button.hasAttribute("aria-busy") || !button.form.reportValidity()) return;
  button.setAttribute("aria-busy", "true");
  const preview = await fetchPreview().catch(() => null);
  button.removeAttribute("aria-busy");
  if (!preview) return submit(button.form, button.cloneNode()); // a copy lacks this listener
  const back = preview.querySelector("button[value=edit]");
  back.type = "button";
  back.addEventListener("click", () => dialog.close());
  dialog.replaceChildren(preview);
  dialog.showModal();
});

// The dialog would cover the notice that the peer is away, and its button.
document.addEventListener("peer", ({ detail }) => detail.isAway && dialog.close());
