// Invites: copy a link, open ssb: links here, show that a slow form is under way. All optional.

for (const button of document.querySelectorAll("[data-copy]")) {
  button.hidden = !navigator.clipboard;
  button.addEventListener("click", async () => {
    await navigator.clipboard.writeText(document.getElementById(button.dataset.copy).value);
    button.textContent = button.dataset.copied;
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

// The notice of a pending circle is hidden when the wait is over, and its page then leads on.
for (const notice of document.querySelectorAll("[data-pending]")) {
  new MutationObserver(() => notice.hidden && location.reload()).observe(notice, { attributeFilter: ["hidden"] });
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
