// Adds the browser's calendar beside the fields #start and #end of a gathering's form, which are typed as
// text. When the start is changed, the end moves along. A whole day that gets a time loses its end.

const DAY_MS = 86_400_000;
const EXACT = /^\d{4}-\d\d-\d\d[T ]\d\d:\d\d$/;
const [start, end] = ["start", "end"].map((id) => document.getElementById(id));
// Returns a field's value in the form of a datetime-local input, or "" if it is typed in another way.
const exactIn = (field) => (EXACT.test(field.value) ? field.value.replace(" ", "T") : "");
const msIn = (field) => (exactIn(field) ? Date.parse(`${exactIn(field)}Z`) : NaN);
const startsAtMidnight = () => msIn(start) % DAY_MS === 0;
let lengthMs = NaN;
let isWholeDay = false;

function write(field, exact) {
  field.value = exact.slice(0, 16).replace("T", " ");
  field.dispatchEvent(new Event("input", { bubbles: true }));
}

// Notes the gathering's length before an edit, for `moveEnd`.
function measure() {
  lengthMs = msIn(end) - msIn(start);
  isWholeDay = lengthMs === DAY_MS && startsAtMidnight();
}

function moveEnd() {
  if (!(lengthMs > 0) || Number.isNaN(msIn(start))) return;
  write(end, isWholeDay && !startsAtMidnight() ? "" : new Date(msIn(start) + lengthMs).toISOString());
}

function addCalendar(field) {
  const button = field.nextElementSibling;
  const picker = button.querySelector("input");
  button.hidden = false;
  picker.addEventListener("pointerdown", () => {
    measure();
    picker.value = exactIn(field) || exactIn(start);
  });
  picker.addEventListener("click", () => picker.showPicker?.());
  picker.addEventListener("input", (event) => {
    event.stopPropagation(); // a draft has only the text field
    write(field, picker.value);
  });
}

if (start) {
  start.addEventListener("focus", measure);
  start.addEventListener("input", moveEnd);
  addCalendar(start);
  addCalendar(end);
}
