// The owner's answer in grid.html. It shows the taps and answers that wait in the outbox, and asks
// before the page is left with marks that are not saved.
//
// The row .grid-own has a radio group for each date. The value of the checked radio is the date's *mark*, and
// the group's data-mark is the mark that the peer has.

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
function markAfter(choice, index, { fields }) {
  if (!("tap" in fields)) return fields[`date-${index}`] ?? "no";
  if (fields.add === `${index}`) return "yes";
  return fields.drop === `${index}` || "none" in fields || choice === "unseen" ? "no" : choice;
}

// Sets the radios to the marks that the waiting items will leave, which count as saved. A mark that the user
// has changed since stays.
function showWaiting() {
  const waiting = items.filter((item) => !isStopped(item));
  dates().forEach((date, index) => {
    const savedMark = waiting.reduce((choice, item) => markAfter(choice, index, item), date.dataset.mark);
    const checkedMark = isChanged(date) ? date.querySelector(":checked")?.value : savedMark;
    for (const radio of radiosOf(date)) radio.defaultChecked = radio.value === savedMark;
    for (const radio of radiosOf(date)) radio.checked = radio.value === checkedMark;
  });
  const reason = grid.querySelector("#reason");
  for (const { fields } of waiting) if (reason && "reason" in fields) reason.defaultValue = fields.reason;
  askIfChanged();
}

function askIfChanged() {
  stopAsking?.();
  stopAsking = !isSaving && dates().some(isChanged) ? askBeforeLeaving() : null;
}

// Returns the text by which the outbox lists the answer: the dates that are not marked "no".
function labelOf() {
  const dateLabels = [...grid.querySelectorAll(".grid-own :checked:not([value=no])")].map((radio) => {
    const date = radio.closest("[role=radiogroup]").getAttribute("aria-label");
    return radio.value === "yes" ? date : `${date} (${radio.getAttribute("aria-label")})`;
  });
  return dateLabels.join(" · ") || grid.dataset.none;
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

watch((allItems) => {
  items = allItems.filter(isOwn);
  fillList(grid.querySelector("[data-outbox]"), items);
  showWaiting();
});
