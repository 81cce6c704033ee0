// Keyboard shortcuts. Each one uses a link or a button of the page, which Tab reaches as well.
//
// j and k move the focus over articles and list items. Within the focused one, o, r and l click the
// element that has that letter as its data-key.
// g followed by a letter opens the destination with that data-key in the dialog of web/keys.html.

import { spellings, typedSpellings } from "./search_keys.js";

const SECOND_KEY_MS = 2000;
const ITEMS = "main article:not(.gap), main .list > li";
const TYPED_IN = "textarea, select, input:not([type=checkbox], [type=radio], [type=file])";

const dialog = document.importNode(document.querySelector("[data-keys]").content.firstElementChild, true);
const field = dialog.querySelector("input");
const destinations = [...dialog.querySelectorAll("[data-key]")];
const search = dialog.querySelector("[data-search]");

const isShown = (element) => element.checkVisibility?.() ?? element.offsetParent !== null;
const isItem = (element) => element.matches("article") || !element.querySelector("article");
const composer = () => document.querySelector("main .composer textarea");
const current = () => document.activeElement.closest(ITEMS);

// Moves the focus to the next (1) or previous (-1) item. Starts from the focus if it is visible, otherwise
// from the scroll position.
function move(step) {
  const items = [...document.querySelectorAll(ITEMS)].filter(isItem).filter(isShown);
  const edge = parseFloat(getComputedStyle(document.documentElement).scrollPaddingTop);
  const inSight = items.filter((item) => {
    const { top, bottom } = item.getBoundingClientRect();
    return bottom > edge && top < innerHeight;
  });
  const next = inSight.includes(current())
    ? items[items.indexOf(current()) + step]
    : (inSight[0] ?? items.at(step > 0 ? 0 : -1));
  if (!next) return step > 0 && document.querySelector("main [rel=next]")?.focus();
  next.tabIndex = -1;
  next.focus({ preventScroll: true });
  next.scrollIntoView({ block: "start" });
}

const linkOf = (item) =>
  item?.querySelector("[data-key=o], a.time") ??
  item?.closest(".thread")?.querySelector(".thread-foot a") ??
  item?.querySelector("li > .grow a:not(.name, .voice a)") ??
  item?.querySelector("li > .grow a.name");

function reply() {
  const link = current()?.querySelector("[data-key=r]");
  if (link) link.click();
  else if (composer()) composer().focus();
  else if (current()?.matches(".msg")) linkOf(current())?.click();
}

function focusSearch() {
  const box = [...document.querySelectorAll("input[type=search]")].filter(isShown).at(-1);
  if (!box) return location.assign("/search");
  box.focus();
  box.select();
}

function show(focused) {
  field.value = "";
  filterDestinations();
  document.body.append(dialog);
  dialog.showModal();
  focused?.focus();
}

function filterDestinations() {
  const typed = field.value.trim();
  const beginnings = typedSpellings(typed);
  const isWanted = (name) => beginnings.some((beginning) => name.startsWith(beginning));
  for (const destination of destinations) destination.hidden = !spellings(destination.firstChild.text).some(isWanted);
  search.hidden = !typed;
  search.firstChild.search = new URLSearchParams({ q: typed });
  dialog.querySelector("[data-others]").hidden = Boolean(typed);
}

const offered = () => [...dialog.querySelectorAll("[data-places] > :not([hidden]) > a")];
field.addEventListener("input", filterDestinations);
field.form.addEventListener("submit", (event) => {
  event.preventDefault();
  offered()[0].click();
});
dialog.addEventListener("click", ({ target }) => target.closest("a") && dialog.close());
dialog.addEventListener("keydown", (event) => {
  const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
  const stops = [field, ...offered()];
  if (!step || event.isComposing || !stops.includes(event.target)) return;
  event.preventDefault();
  stops.at((stops.indexOf(event.target) + step) % stops.length).focus();
});

let secondKeyUntil = 0;
const ACTS = {
  j: () => move(1),
  k: () => move(-1),
  o: () => (document.activeElement.closest("[rel=next]") ?? linkOf(current()))?.click(),
  r: reply,
  l: () => current()?.querySelector("[data-key=l]")?.click(),
  g: () => (secondKeyUntil = performance.now() + SECOND_KEY_MS),
  "/": focusSearch,
  "?": show,
};

// Returns the function that a key press calls for. Falsy if it is no shortcut.
function actOf(event) {
  // On a keyboard for another script, the position of the key counts.
  const key = /^[^\0-\u024f]$/.test(event.key) ? event.code.replace("Key", "").toLowerCase() : event.key;
  if (event.repeat && key !== "j" && key !== "k") return null;
  const isSecondKey = performance.now() < secondKeyUntil;
  secondKeyUntil = 0;
  if (event.altKey) return null;
  if (event.ctrlKey || event.metaKey) return key === "k" && !event.shiftKey ? () => show(field) : null;
  if (!isSecondKey) return ACTS[key];
  const destination = destinations.find(({ dataset }) => dataset.key === key);
  return destination && (() => location.assign(destination.firstChild.href));
}

document.addEventListener("keydown", (event) => {
  const isTyping = event.isComposing || event.target.isContentEditable || event.target.matches(TYPED_IN);
  if (isTyping || event.defaultPrevented || document.querySelector("dialog[open]")) return;
  const act = actOf(event);
  if (!act) return;
  event.preventDefault();
  act();
});

// After Reply the user types next, and those letters must not count as shortcuts.
function enterComposer() {
  if (new URLSearchParams(location.search).has("answer") && /^#(reply|write)$/.test(location.hash)) composer()?.focus();
}
addEventListener("load", enterComposer);
document.addEventListener("click", ({ target }) => target.closest("[data-key=r]") && setTimeout(enterComposer));
