// The owner's answer in grid.html. It shows the taps and answers that wait in the outbox, and asks
// before the page is left with marks that are not saved.

import { askBeforeLeaving } from "../leaving.js";
import { fillList, isStopped } from "../outbox_list.js";
import { watch } from "../outbox_store.js";
import { isEdited } from "../outdated.js";

const grid = document.getElementById("grid");
let items = [];
let isSaving = false;
let stopAsking = null;

const dates = () => [...grid.querySelectorAll(".grid-own [role=radiogroup]")];
const radiosOf = (date) => [...date.querySelectorAll("input")];
const isChanged = (date) => radiosOf(date).some(isEdited);
const isOwn = (item) => item.place === grid.dataset.path;

// Returns the mark of a date once the peer has an item. An answer says no to the dates that it lacks.
function markAfter(mark, index, { fields }) {
  if (!("tap" in fields)) return fields[`date-${index}`] ?? "no";
  if (fields.add === `${index}`) return "yes";
  return fields.drop === `${index}` || "none" in fields || mark === "unseen" ? "no" : mark;
}

// What waits counts as saved. A mark that the user has changed since stays.
function showWaiting() {
  const waiting = items.filter((item) => !isStopped(item));
  dates().forEach((date, index) => {
    const saved = waiting.reduce((mark, item) => markAfter(mark, index, item), date.dataset.mark);
    const shown = isChanged(date) ? date.querySelector(":checked")?.value : saved;
    for (const radio of radiosOf(date)) radio.defaultChecked = radio.value === saved;
    for (const radio of radiosOf(date)) radio.checked = radio.value === shown;
  });
  const reason = grid.querySelector("#reason");
  for (const { fields } of waiting) if (reason && "reason" in fields) reason.defaultValue = fields.reason;
  askIfChanged();
}

function askIfChanged() {
  stopAsking?.();
  stopAsking = !isSaving && dates().some(isChanged) ? askBeforeLeaving() : null;
}

function labelOf() {
  const named = [...grid.querySelectorAll(".grid-own :checked:not([value=no])")].map((radio) => {
    const date = radio.closest("[role=radiogroup]").getAttribute("aria-label");
    return radio.value === "yes" ? date : `${date} (${radio.getAttribute("aria-label")})`;
  });
  return named.join(" · ") || grid.dataset.none;
}

function beginSaving({ target: form }) {
  if (form.id !== "answer") return;
  form.dataset.label = labelOf();
  isSaving = true;
  askIfChanged();
}

grid.addEventListener("submit", beginSaving, { capture: true });
grid.addEventListener("change", () => {
  isSaving = false;
  askIfChanged();
});

// The table is renewed some time after an item has left the outbox.
document.addEventListener("outbox-answer", ({ detail: { item, result } }) => {
  if (result !== "done" || !isOwn(item)) return;
  dates().forEach(({ dataset }, index) => (dataset.mark = markAfter(dataset.mark, index, item)));
});

new MutationObserver(showWaiting).observe(grid.querySelector(".grid-box"), { childList: true });

watch((all) => {
  items = all.filter(isOwn);
  fillList(grid.querySelector("[data-outbox]"), items);
  showWaiting();
});
