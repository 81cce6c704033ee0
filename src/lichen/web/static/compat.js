// Replacements for functions that the oldest supported browsers lack. Every browser runs the same
// code here, so that every test covers it.

/** Return a signal that aborts with a TimeoutError, like AbortSignal.timeout. */
export function timeout(ms) {
  const controller = new AbortController();
  setTimeout(() => controller.abort(new DOMException("No answer in time", "TimeoutError")), ms);
  return controller.signal;
}

/** Return the fields that a form sends when this button is pressed, in the same order. */
export function formData(form, submitter) {
  if (!submitter?.name) return new FormData(form);
  const field = document.createElement("input");
  field.type = "hidden";
  field.name = submitter.name;
  field.value = submitter.value;
  if (submitter.hasAttribute("form")) field.setAttribute("form", submitter.getAttribute("form"));
  if (submitter.form === form) submitter.before(field);
  else form.append(field);
  const data = new FormData(form);
  field.remove();
  return data;
}

/** Validate and send a form as if this button was pressed, like requestSubmit. */
export function submit(form, submitter) {
  const button = submitter?.cloneNode() ?? document.createElement("button");
  button.hidden = true;
  button.disabled = false;
  // A click on the real button would be ignored while it is disabled or no longer in the form.
  const pressed = submitter?.form === form && !submitter.disabled ? submitter : button;
  if (pressed === button) form.append(button);
  // The page's click listeners must not see this click, since requestSubmit causes none.
  const hideClick = (event) => event.stopImmediatePropagation();
  addEventListener("click", hideClick, true);
  pressed.click();
  removeEventListener("click", hideClick, true);
  button.remove();
}
