// What every page of web/layout.html does beyond its HTML: menus, the viewer of pictures, and a few keys.

import "./menu.js";
import "./popups.js";
import "./viewer.js";

if ("device" in document.documentElement.dataset) import("./device.js").catch(() => null); // the page may be closing

// Ctrl+Enter or Cmd+Enter presses the primary button of a form with a text area, or its only one.
// Among equal buttons, such as the answers to a question, it does not choose.
document.addEventListener("keydown", (event) => {
  const { form } = event.target;
  const isChord = event.key === "Enter" && (event.ctrlKey || event.metaKey) && !event.isComposing;
  if (!isChord || event.defaultPrevented || !form?.querySelector("textarea")) return;
  event.preventDefault();
  const buttons = [...form.elements].filter(
    (control) => control.type === "submit" && !control.closest("details:not([open]), [hidden]"),
  );
  if (!event.repeat) buttons.find((button) => button.matches(".do") || buttons.length === 1)?.click();
});

// A <details data-popup> closes like a menu: on Escape, and on a click elsewhere.
const openPopup = () => document.querySelector("details[data-popup][open]");
document.addEventListener("click", (event) => {
  const popup = openPopup();
  if (!popup || popup.contains(event.target)) return;
  popup.open = false;
  // The tap that closes a menu must not answer a question or an invitation beneath it.
  if (event.detail > 0 && event.target.closest("button")) event.preventDefault();
});
document.addEventListener("keydown", ({ key }) => {
  const popup = key === "Escape" && openPopup();
  if (!popup) return;
  popup.open = false;
  popup.querySelector("summary").focus();
});
