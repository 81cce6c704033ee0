// Opens and closes the menus of web/popups.html without changing the address.
// A link with data-opens names its .popup in its fragment. At most one is open, by the class "open" or as the
// :target.

import { markMoved } from "./steady.js";

const opened = () => document.querySelector(".popup.open, .popup:target");
let opener = null;

/** Close the open menu, if there is one. The focus returns from it to its link. */
export function closePopup() {
  const popup = opened();
  if (!popup) return;
  if (popup.contains(document.activeElement)) opener?.focus({ preventScroll: true });
  // The fragment "#-" names no element, which ends the :target. A bare "#" would scroll to the top.
  if (popup.matches(":target")) location.replace("#-"); // it was opened before this script ran
  popup.classList.remove("open");
  opener?.setAttribute("aria-expanded", "false");
  opener = null;
}

function toggle(link) {
  const popup = document.getElementById(link.hash.slice(1));
  const wasOpen = popup === opened();
  closePopup();
  if (wasOpen) return;
  opener = link;
  link.setAttribute("aria-expanded", "true");
  popup.classList.add("open");
  popup.tabIndex = -1;
  popup.focus({ preventScroll: true });
}

document.addEventListener("click", (event) => {
  const link = event.target.closest("[data-opens], .popup-closer");
  if (!link) return;
  if (link.matches("[data-opens]")) toggle(link);
  else closePopup();
  event.preventDefault();
});

// Not "click", which iOS does not send for a tap on plain text.
for (const name of ["pointerup", "keyup"]) {
  document.addEventListener(name, ({ target }) => {
    const popup = opened();
    if (!popup || popup.contains(target) || target.closest("[data-opens], dialog")) return;
    closePopup();
    // The tap that closes a menu must not answer a question beneath it.
    const card = target.closest("[data-steady]");
    if (card) markMoved(card);
  });
}

document.addEventListener("keydown", (event) => {
  if (event.key === "Escape") closePopup();
  if (event.key !== " " || !event.target.matches("[data-opens], .popup-closer")) return;
  event.target.click();
  event.preventDefault();
});
