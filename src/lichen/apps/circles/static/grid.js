// The owner's answer in grid.html. A tap on a date goes into the outbox at once, like one on a card (cards.js),
// so Save is needed only for a reason. The taps and answers that wait in the outbox are shown as saved.
//
// The row .grid-own has a radio group for each date. The value of the checked radio is the date's *mark*, and
// the group's data-mark is the mark that the peer has.

import { showsQuestion } from "../consent.js";
import { fillList, isStopped, setText } from "../outbox_list.js";
import { add, discard, supersedes, watch } from "../outbox_store.js";
import { isEdited } from "../outdated.js";
import { isAway } from "../reach.js";
import { formOf } from "./cards.js";

const FIELDS = { yes: "add", maybe: "maybe", no: "drop" }; // of a tap, by the mark that it sets

const grid = document.getElementById("grid");
const savedLine = grid.querySelector(".grid-saved");
const tappedIds = new Set(); // of the items that this page has added
let items = [];

const dates = () => [...grid.querySelectorAll(".grid-own [role=radiogroup]")];
const radiosOf = (date) => [...date.querySelectorAll("input")];
const isChanged = (date) => radiosOf(date).some(isEdited);
const isOwn = (item) => item.place === grid.dataset.path;

// Returns the mark of a date once the peer has an item. An answer says no to the dates that it lacks.
function markAfter(choice, index, { fields }) {
  if (!("tap" in fields)) return fields[`date-${index}`] ?? "no";
  const tapped = Object.keys(FIELDS).find((mark) => fields[FIELDS[mark]] === `${index}`);
  return tapped ?? ("none" in fields || choice === "unseen" ? "no" : choice);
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
}

// Lists the items, except this page's taps that are simply on their way, whose rows would only flicker.
function showList() {
  const isUnderWay = (item) => tappedIds.has(item.id) && !(isAway || item.isLate || item.isVolatile || isStopped(item));
  fillList(
    grid.querySelector("[data-outbox]"),
    items.filter((item) => !isUnderWay(item)),
  );
}

// Returns the date of a radio, with its mark unless that is "yes".
function labelOf(radio) {
  const date = radio.closest("[role=radiogroup]").getAttribute("aria-label");
  return radio.value === "yes" ? date : `${date} (${radio.getAttribute("aria-label")})`;
}

// Puts the checked mark of a date into the outbox. The item has the fields of a tap on a card, so that the
// other dates stay as the peer has them.
function tap(date, index) {
  const radio = date.querySelector(":checked");
  const { path, title } = grid.dataset;
  const fields = {
    tap: "",
    saw: radio.form.elements.saw.value,
    "outbox-replaces": grid.querySelector(".grid-head").dataset.replaces,
    [FIELDS[radio.value]]: `${index}`,
  };
  const label = labelOf(radio);
  const row = `.poll-row:not(.none)[value="${CSS.escape(index)}"]`;
  const item = add({ path: `${path}/card?place=page`, fields, place: path, title, label, choice: label, row });
  for (const old of items.filter(isStopped)) if (supersedes(item, old)) discard(old.id);
  items = [...items, item];
  tappedIds.add(item.id);
  setText(savedLine, "");
}

function saveChanged() {
  // After a script has failed, the page shows Save; see fallback.js.
  if (!document.documentElement.hasAttribute("data-scripts")) return;
  for (const [index, date] of dates().entries()) if (isChanged(date)) tap(date, index);
  showWaiting();
}

// Gives the form the text by which the outbox lists it: the dates that are not marked "no", and the reason.
function labelForm({ target: form }) {
  if (form.id !== "answer") return;
  const radios = [...grid.querySelectorAll(".grid-own :checked:not([value=no])")];
  const choice = radios.map(labelOf).join(" · ") || grid.dataset.none;
  form.dataset.label = `${choice}\n${form.elements.reason?.value ?? ""}`.trim();
}

// Shows the peer's response to an item. A refusal stays in the list.
async function showAnswer({ item, result, page }) {
  if (result === "done") {
    // The table is renewed only some time later.
    dates().forEach(({ dataset }, index) => (dataset.mark = markAfter(dataset.mark, index, item)));
    setText(savedLine, `${savedLine.dataset.saved}${item.label}`);
  } else if (page.getElementById("consent") && (tappedIds.has(item.id) || item.resentAt) && !document.hidden) {
    await discard(item.id);
    showsQuestion(page, formOf(item));
  }
}

grid.addEventListener("submit", labelForm, { capture: true });
grid.addEventListener("change", saveChanged);
document.addEventListener("outbox-answer", ({ detail }) => isOwn(detail.item) && showAnswer(detail));
document.addEventListener("peer", showList);
new MutationObserver(showWaiting).observe(grid.querySelector(".grid-box"), { childList: true });

saveChanged(); // what was tapped while this module was loading
watch((allItems) => {
  items = allItems.filter(isOwn);
  showList();
  showWaiting();
});
