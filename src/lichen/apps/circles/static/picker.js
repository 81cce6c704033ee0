// Picks days and their times without typing, by editing the lines of a text area, which is all that
// the form sends. Lines in any other form than "2031-05-17 10:00-12:00 = 2", in which the day is
// enough, are left to the peer.
//
// A *date* is one such line: a day, perhaps with a start, an end, and the number of people needed for a
// shift. A day can have several dates. In fields.html, data-picker holds the text area's id, and
// data-settings comes from pages/picker.py. Each change sends the event "picked", and draft.js sends
// "restored".

import { daysLater, formatter, openCalendar } from "./calendar.js";

const CLOCK = /((?:[01]\d|2[0-3]):[0-5]\d)/.source;
const LINE = new RegExp(`^(2\\d{3}-\\d\\d-\\d\\d)(?: ${CLOCK}(?:-${CLOCK})?)?(?: = (\\d+))?$`);
const DAY_MIN = 24 * 60;
const STEP_MIN = 15;
const OVERNIGHT_MIN = 10 * 60; // the longest time on offer that ends on the next day
const USUAL_START = "18:00";

const picker = document.querySelector("[data-picker]");
const area = document.getElementById(picker.dataset.picker);
const list = picker.querySelector("[data-days]");
const status = picker.querySelector("[data-full]");
const people = picker.querySelector("[data-people]"); // only for shifts
const { now, locale, firstWeekday, most, offered } = JSON.parse(picker.dataset.settings);
const today = now.slice(0, 10);
const shortDate = formatter(locale, { weekday: "short", day: "numeric", month: "short" });
const shortTime = formatter(locale, { timeStyle: "short" });

const oldDates = offered.map(parse).filter(Boolean); // of a question that is being changed

let dates = []; // {day, start, end, needed}, of which all but the day may be ""
let otherLines = [];
let lastEdited = ""; // the day whose times are offered for all

// Times of day

const minutesOf = (clock) => 60 * clock.slice(0, 2) + Number(clock.slice(3));
const clockAt = (minutes) => new Date(minutes * 60_000).toISOString().slice(11, 16);
// Returns the times from one minute of the day to another, both included, in steps of `STEP_MIN`.
const clocks = (first, last) =>
  Array.from({ length: (last - first) / STEP_MIN + 1 }, (_, step) => clockAt(first + step * STEP_MIN));
const datesOn = (day) => dates.filter((date) => date.day === day);
const pickedDays = () => [...new Set(dates.map((date) => date.day))].sort();
const isOffered = (day) => oldDates.some((date) => date.day === day);
const isComing = (day, start) => !start || `${day} ${start}` > now;
const startsOn = (day) => clocks(0, DAY_MIN - STEP_MIN).filter((start) => isComing(day, start));

function endsAfter(start) {
  return clocks(minutesOf(start) + STEP_MIN, Math.max(DAY_MIN - STEP_MIN, minutesOf(start) + OVERNIGHT_MIN));
}

// Returns a date at another time, with the same length.
function movedTo(date, start) {
  const end = date.end && clockAt(minutesOf(date.end) + minutesOf(start) - minutesOf(date.start));
  return { ...date, start, end: endsAfter(start).includes(end) ? end : "" };
}

// The text area

// Returns the date in a line, or null if the line has another form, or its day is past or does not exist.
function parse(line) {
  const [, day, start = "", end = "", needed = ""] = LINE.exec(line.trim()) ?? [];
  return day >= today && new Date(day).toJSON()?.startsWith(day) ? { day, start, end, needed } : null;
}

function encode({ day, start, end, needed }) {
  return day + (start && ` ${start}`) + (end && `-${end}`) + (needed && ` = ${needed}`);
}

function read() {
  const lines = area.value.split("\n").filter((line) => line.trim());
  dates = lines.map(parse).filter(Boolean);
  otherLines = lines.filter((line) => !parse(line));
}

function write() {
  area.value = [...otherLines, ...dates.map(encode).sort()].join("\n");
  area.dispatchEvent(new Event("picked", { bubbles: true }));
}

// Changes

// Replaces all dates with `changed`, unless they are too many. The focus goes to `day`, whose control was
// used.
function change(changed, day = "") {
  const isTooMany = changed.length > dates.length && changed.length + otherLines.length > most;
  status.textContent = isTooMany ? status.dataset.full : "";
  if (isTooMany) return status.scrollIntoView({ block: "nearest" });
  dates = changed;
  lastEdited = day || lastEdited;
  write();
  draw();
  rowOf(day)?.querySelector("[data-add]").focus();
}

const neededNow = () => (people?.validity.valid ? people.value : "");
const wholeDay = (day) => ({ day, start: "", end: "", needed: neededNow() });

function haveSameTimes() {
  const timesOn = (day) =>
    String(
      datesOn(day)
        .map((date) => date.start + date.end)
        .sort(),
    );
  return new Set(pickedDays().map(timesOn)).size === 1;
}

// Returns the dates of `day` with the times of the day `model`, except times that have passed.
function copiedDates(model, day) {
  const copies = datesOn(model).map((date) => ({ ...date, day }));
  const coming = copies.filter((date) => isComing(day, date.start));
  return coming.length > 0 ? coming : [wholeDay(day)];
}

// Returns the dates for a newly picked day: with the times that all other picked days share, or else the
// whole day. The first day that is added to an existing question takes the time that its old dates share.
function usualOn(day) {
  if (dates.length > 0) return haveSameTimes() ? copiedDates(dates[0].day, day) : [wholeDay(day)];
  const isShared = new Set(oldDates.map((date) => date.start + date.end)).size === 1;
  return [isShared && !isOffered(day) && isComing(day, oldDates[0].start) ? { ...oldDates[0], day } : wholeDay(day)];
}

function toggle(day) {
  if (datesOn(day).length > 0) change(dates.filter((date) => date.day !== day));
  else change([...dates, ...usualOn(day)]);
}

// A day's first time is that of the day edited last. A further one follows the one before.
function addTime(day) {
  const last = datesOn(day).at(-1);
  const model = last.start ? last : (datesOn(lastEdited)[0] ?? last);
  const wantedStart = last.start ? last.end || clockAt(minutesOf(last.start) + 60) : model.start || USUAL_START;
  const free = startsOn(day).filter((start) => datesOn(day).every((date) => date.start !== start));
  const start = free.find((clock) => clock >= wantedStart) ?? free[0];
  if (!start) return;
  const remainingDates = dates.filter((date) => date.day !== day || date.start);
  change([...remainingDates, { ...movedTo(model, start), day, needed: last.needed }], day);
}

function removeTime(date) {
  const wholeDays = datesOn(date.day).length === 1 ? [{ ...date, start: "", end: "" }] : [];
  change([...dates.filter((otherDate) => otherDate !== date), ...wholeDays], date.day);
}

// The list of days

const copyPart = (selector) => picker.querySelector("template").content.querySelector(selector).cloneNode(true);
const rowOf = (day) => list.querySelector(`[data-day="${day}"]`);

// Fills a list of times. The chosen time is listed even if it is not among `times`.
function offerTimes(select, times, chosen) {
  const allTimes = !chosen || times.includes(chosen) ? times : [chosen, ...times];
  const options = allTimes.map((clock) => new Option(shortTime(minutesOf(clock) * 60_000), clock));
  select.replaceChildren(...select.querySelectorAll('[value=""]'), ...options);
  select.value = chosen;
}

// The row stays in place when a time is chosen, since a phone's list of times may still be open.
function timeRow(date) {
  const row = copyPart(".picker-time");
  const [start, end, remove] = row.children;
  offerTimes(start, startsOn(date.day), date.start);
  offerTimes(end, endsAfter(date.start), date.end);
  row.addEventListener("change", ({ target }) => {
    Object.assign(date, target === start ? movedTo(date, start.value) : { end: end.value });
    if (target === start) offerTimes(end, endsAfter(date.start), date.end);
    lastEdited = date.day;
    write();
    offerSameTimes();
  });
  remove.addEventListener("click", () => removeTime(date));
  return row;
}

function dayRow(day) {
  const row = copyPart(".picker-day");
  row.dataset.day = day;
  row.setAttribute("aria-label", shortDate(day));
  row.querySelector("b").textContent = shortDate(day);
  row.querySelector("[data-add]").addEventListener("click", () => addTime(day));
  row.append(
    ...datesOn(day)
      .filter((date) => date.start)
      .map(timeRow),
  );
  return row;
}

// If the days' times differ, adds the button that gives all days the times of one, preferably the last
// edited.
function offerSameTimes() {
  list.querySelector(".picker-same")?.remove();
  const model = [...datesOn(lastEdited), ...dates].find((date) => date.start)?.day;
  if (!model || haveSameTimes()) return;
  const button = rowOf(model).appendChild(copyPart(".picker-same"));
  button.addEventListener("click", () =>
    change(
      pickedDays().flatMap((day) => copiedDates(model, day)),
      model,
    ),
  );
}

function draw() {
  list.replaceChildren(...pickedDays().map(dayRow));
  offerSameTimes();
  markDays();
}

read();
const markDays = openCalendar(picker.querySelector(".calendar"), {
  locale,
  firstWeekday,
  today,
  earliest: people ? daysLater(today, 1) : today, // today has begun, so it cannot be a shift
  start: pickedDays()[0] ?? oldDates[0]?.day ?? today,
  isOffered,
  isPicked: (day) => datesOn(day).length > 0,
  toggle,
});
area.addEventListener("input", () => {
  read();
  draw();
});
area.addEventListener("restored", () => {
  read();
  draw();
  area.closest("details")?.toggleAttribute("open", otherLines.length > 0);
});
for (const type of ["input", "restored"]) {
  area.form.elements.zone?.addEventListener(type, ({ target }) => {
    area.form.querySelector("[data-zone]").textContent = target.value;
  });
}
people?.addEventListener("input", () => change(dates.map((date) => ({ ...date, needed: neededNow() }))));
area.closest("details")?.toggleAttribute("open", otherLines.length > 0);
picker.hidden = false;
draw();
