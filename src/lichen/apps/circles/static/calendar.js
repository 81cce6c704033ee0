// The month in which picker.js lets days be picked. A day is a text such as "2031-05-17", so days sort as
// texts and the browser's time zone plays no part.
//
// Keys: arrows move by a day or a week, Home and End within the week, Page Up and Page Down by a
// month; Space and Enter pick.

const DAY_MS = 86_400_000;
const dayAt = (ms) => new Date(ms).toISOString().slice(0, 10);
const monthOf = (day) => day.slice(0, 7);
export const daysLater = (day, days) => dayAt(Date.parse(day) + days * DAY_MS);

// Returns the same date in another month, or that month's last day if it is too short.
function monthsLater(day, months) {
  const [year, month, date] = day.split("-").map(Number);
  return dayAt(Math.min(Date.UTC(year, month - 1 + months, date), Date.UTC(year, month + months, 0)));
}

// Returns a function that writes a day or milliseconds, with the calendar and digits of the peer.
export function formatter(locale, parts) {
  const format = new Intl.DateTimeFormat(locale, {
    ...parts,
    timeZone: "UTC",
    calendar: "gregory",
    numberingSystem: "latn",
  });
  return (when) => format.format(new Date(when));
}

// Draws a calendar, beginning at the day `start`. Returns a function that marks the picked days anew.
//
// `element` has an empty table, the heading #month, and two buttons with data-turn. In `firstWeekday` Monday
// is 0. Days before `earliest` are disabled. `toggle` is called with a day that is clicked.
export function openCalendar(element, { locale, firstWeekday, today, earliest, start, isOffered, isPicked, toggle }) {
  const table = element.querySelector("table");
  const [back, forward] = element.querySelectorAll("[data-turn]");
  const fullDate = formatter(locale, { dateStyle: "full" });
  const weekStart = (day) => daysLater(day, -((new Date(day).getUTCDay() + 13 - firstWeekday) % 7));
  const weekOf = (day) => Array.from({ length: 7 }, (_, index) => daysLater(weekStart(day), index));
  const buttonOf = (day) => table.querySelector(`[value="${day}"]`);
  const notTooEarly = (day) => (day < earliest ? earliest : day);
  let cursor = notTooEarly(start); // the one day that Tab reaches
  let month = monthOf(weekOf(cursor).at(-1)); // in the last days of a month, the next one

  function drawHead() {
    const [narrow, long] = ["narrow", "long"].map((weekday) => formatter(locale, { weekday }));
    const cell = (day) =>
      Object.assign(document.createElement("th"), { scope: "col", abbr: long(day), textContent: narrow(day) });
    table
      .createTHead()
      .insertRow()
      .append(...weekOf(today).map(cell));
  }

  function dayButton(day) {
    const button = Object.assign(document.createElement("button"), {
      type: "button",
      value: day,
      textContent: Number(day.slice(8)),
      className: monthOf(day) === month ? "" : "outside",
    });
    button.setAttribute("aria-label", fullDate(day));
    if (day === today) button.setAttribute("aria-current", "date");
    return button;
  }

  function drawMonth() {
    element.querySelector("#month").textContent = formatter(locale, { month: "long", year: "numeric" })(month);
    back.setAttribute("aria-disabled", month <= monthOf(earliest));
    table.tBodies[0]?.remove();
    const body = table.createTBody();
    for (let firstDay = weekStart(`${month}-01`); monthOf(firstDay) <= month; firstDay = daysLater(firstDay, 7)) {
      const row = body.insertRow();
      for (const day of weekOf(firstDay)) row.insertCell().append(dayButton(day));
    }
    markDays();
  }

  function markDays() {
    for (const button of table.querySelectorAll("button")) {
      button.setAttribute("aria-pressed", isPicked(button.value));
      button.classList.toggle("offered", isOffered(button.value));
      button.disabled = button.value < earliest;
      button.tabIndex = button.value === cursor ? 0 : -1;
    }
  }

  function turnTo(day) {
    cursor = notTooEarly(day);
    month = monthOf(cursor);
    drawMonth();
  }

  // Returns the day to which a key leads from `day`, or undefined for a key that does not move.
  function targetOf(key, day) {
    const rightStep = document.dir === "rtl" ? -1 : 1;
    return {
      ArrowRight: daysLater(day, rightStep),
      ArrowLeft: daysLater(day, -rightStep),
      ArrowDown: daysLater(day, 7),
      ArrowUp: daysLater(day, -7),
      Home: weekOf(day).at(0),
      End: weekOf(day).at(-1),
      PageDown: monthsLater(day, 1),
      PageUp: monthsLater(day, -1),
    }[key];
  }

  table.addEventListener("keydown", (event) => {
    const target = targetOf(event.key, event.target.value);
    if (!target || event.altKey || event.ctrlKey || event.metaKey) return;
    event.preventDefault();
    cursor = notTooEarly(target);
    if (buttonOf(cursor)) markDays();
    else turnTo(cursor);
    buttonOf(cursor).focus();
  });
  table.addEventListener("click", ({ target }) => {
    if (!target.matches("button")) return;
    cursor = target.value;
    toggle(cursor);
  });
  for (const button of [back, forward]) {
    button.addEventListener("click", () => turnTo(monthsLater(`${month}-01`, Number(button.dataset.turn))));
  }
  drawHead();
  drawMonth();
  return markDays;
}
