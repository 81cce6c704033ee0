// Once one of the page's scripts has failed to load, to parse or to run, forms work as without scripts.
//
// Scripts share the work on a form: one uploads the photo, another sends the text. So after a failure
// none of them sees a form being sent. Styles tell the two states apart by data-scripts on <html>.
//
// A *tap* is a form that the outbox would take. If it goes out as a plain form, because a script has failed or
// reach.js has not run yet, a bad line leads to the browser's error page. So it is noted here, and a later
// page reports it.
//
// This is a classic script, so that it runs before all others, and in browsers that cannot parse them.

(() => {
  const RECENT_MS = 5000; // a failure this soon after a press may have kept the form from being sent
  const SETTLE_MS = 1000; // the time for a script that did take the form to empty or replace it

  const root = document.documentElement;
  const folder = `${location.origin}/static/`;
  let hasFailed = false;
  let press = null;
  let lastTap = null; // {form, key} of the newest note

  const fieldsOf = (form) => JSON.stringify([...new FormData(form)]);

  // Sends the last form again if a script stopped it, and has neither changed nor removed it since.
  function pressAgain() {
    if (!press || !press.event.defaultPrevented) return;
    const { form, event, fields } = press;
    if (!form.isConnected || fieldsOf(form) !== fields) return;
    const button = event.submitter ? event.submitter.cloneNode() : document.createElement("button");
    button.hidden = true;
    button.disabled = false;
    form.append(button);
    button.click();
    button.remove();
  }

  function showHint() {
    const hint = document.getElementById("script-failed");
    if (hint) document.querySelector("main").prepend(hint.content);
  }

  function fail() {
    if (hasFailed) return;
    hasFailed = true;
    root.removeAttribute("data-scripts");
    if (document.readyState === "loading") document.addEventListener("readystatechange", showHint, { once: true });
    else showHint();
    if (!press || performance.now() - press.event.timeStamp > RECENT_MS) return;
    press.event.stopImmediatePropagation();
    setTimeout(pressAgain, SETTLE_MS);
  }

  // The errors of extensions, and of what a messenger's browser adds to a page, do not count.
  function noteError({ target, filename, reason }) {
    const source = target instanceof HTMLScriptElement ? target.src : filename || (reason && reason.stack);
    if (String(source).includes(folder)) fail();
  }

  const isTap = ({ target, submitter }) =>
    target.matches("[data-tap]") || (submitter && submitter.matches(".poll-row, .chat-composer [data-send]"));

  // Writes what `noteSent` of sent_form.js does, except the texts, which would need the outbox's key.
  function noteTap(form) {
    const { owner } = document.querySelector("meta[name=outbox]").dataset;
    const id = `${Date.now()}-${crypto.getRandomValues(new Uint32Array(1))}`;
    const key = `unsent ${owner} ${id}`;
    const action = form.getAttribute("action");
    const note = { key, owner: "device" in root.dataset && owner, page: location.pathname, action };
    if (lastTap && lastTap.form === form) localStorage.removeItem(lastTap.key);
    lastTap = { form, key };
    localStorage.setItem(key, location.pathname + location.search);
    sessionStorage.setItem("sent form", JSON.stringify(note));
    form.addEventListener("formdata", ({ formData }) => formData.set("form-note", id), { once: true });
  }

  function noteSubmit(event) {
    press = hasFailed ? null : { event, form: event.target, fields: fieldsOf(event.target) };
    const isPlain = hasFailed || !root.hasAttribute("data-holds-forms");
    try {
      if (isPlain && isTap(event)) noteTap(event.target);
    } catch {
      // The storage is full or forbidden. The form must go out all the same.
    }
    if (hasFailed) event.stopImmediatePropagation();
  }

  // After a failure, keeps the events of this name on matching elements from all other scripts.
  function shield(name, selector) {
    const stop = (event) => hasFailed && event.target.closest(selector) && event.stopImmediatePropagation();
    addEventListener(name, stop, true);
  }

  root.setAttribute("data-scripts", "");
  addEventListener("error", noteError, true);
  addEventListener("unhandledrejection", noteError);
  addEventListener("submit", noteSubmit, true);
  shield("change", "input[type=file]");
  shield("click", "form button:not([type=button]), button[form], a[data-menu]");
})();
