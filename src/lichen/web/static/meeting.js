// Optional aids on the pages of invites, and on others with the same markup. Buttons copy a link (data-copy),
// print (data-print), or make ssb: links open here (data-handle-links). A notice with data-waiting follows a
// wait, and a slow form shows its data-busy on its button.

import { unlessLeaving } from "./navigation.js";

for (const button of document.querySelectorAll("[data-copy]")) {
  button.hidden = !navigator.clipboard;
  button.addEventListener("click", async () => {
    const field = document.getElementById(button.dataset.copy);
    try {
      await navigator.clipboard.writeText(field.value);
      button.textContent = button.dataset.copied;
    } catch {
      // The browser refuses the clipboard, so the user has to copy the text.
      field.focus();
      field.select();
    }
  });
}

for (const button of document.querySelectorAll("[data-handle-links]")) {
  button.hidden = !navigator.registerProtocolHandler;
  button.addEventListener("click", () => {
    try {
      navigator.registerProtocolHandler("ssb", "/network/connect?address=%s");
    } catch {
      button.replaceWith(button.dataset.handleLinks);
    }
  });
}

for (const button of document.querySelectorAll("[data-print]")) {
  button.hidden = false;
  button.addEventListener("click", () => print());
}

// A page that only waits is loaded again when its watch has another text. It may then lead on.
// The outbox has attributes of the same names, in the head.
for (const notice of document.querySelectorAll("main [data-waiting]")) {
  document.querySelector("main [data-check]")?.remove();
  notice.addEventListener("answer", ({ detail }) => {
    if ((detail?.text ?? "") !== notice.dataset.waiting) unlessLeaving(() => location.reload());
  });
}

// An invite works once, so a second click must not send the form again.
addEventListener("submit", ({ target: form, defaultPrevented }) => {
  if (!form.dataset.busy || defaultPrevented) return;
  const button = form.querySelector("button");
  const label = [...button.childNodes];
  Object.assign(button, { disabled: true, textContent: form.dataset.busy });
  addEventListener("pagehide", () => {
    button.disabled = false;
    button.replaceChildren(...label);
  });
});
