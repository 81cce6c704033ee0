// Adds the browser's calendar beside the fields #start and #end of a gathering's form, which are typed as
// text. When the start is changed, the end moves along. A whole day is written without a time or an end.

const DAY = /^\d{4}-\d\d-\d\d$/;
const EXACT = /^\d{4}-\d\d-\d\d[T ]\d\d:\d\d$/;
const [start, end] = ["start", "end"].map((id) => document.getElementById(id));
// Returns a field's value in the form of a datetime-local input, or "" if it is typed in another way.
const exactIn = (field) => (EXACT.test(field.value) ? field.value.replace(" ", "T") : "");
const msIn = (field) => (exactIn(field) ? Date.parse(`${exactIn(field)}Z`) : NaN);
let lengthMs = NaN;

function write(field, exact) {
  field.value = exact.slice(0, 16).replace("T", " ");
  field.dispatchEvent(new Event("input", { bubbles: true }));
}

// Notes the gathering's length before an edit, for `moveEnd`.
function measure() {
  lengthMs = msIn(end) - msIn(start);
}

function moveEnd() {
  if (!(lengthMs > 0) || Number.isNaN(msIn(start))) return;
  write(end, new Date(msIn(start) + lengthMs).toISOString());
}

function addCalendar(field) {
  const button = field.nextElementSibling;
  const picker = button.querySelector("input");
  button.hidden = false;
  picker.addEventListener("pointerdown", () => {
    measure();
    picker.value = exactIn(field) || (DAY.test(start.value) ? `${start.value}T00:00` : exactIn(start));
  });
  picker.addEventListener("click", () => picker.showPicker?.());
  picker.addEventListener("input", (event) => {
    event.stopPropagation(); // a draft has only the text field
    write(field, DAY.test(field.value) ? picker.value.replace("T00:00", "") : picker.value);
  });
}

if (start) {
  start.addEventListener("focus", measure);
  start.addEventListener("input", moveEnd);
  addCalendar(start);
  addCalendar(end);
}
