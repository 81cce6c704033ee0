// When the start of a gathering is changed, its end moves along. A whole day that gets a time loses its end.

const DAY_MS = 86_400_000;
const [start, end] = ["start", "end"].map((id) => document.getElementById(id));
const startsAtMidnight = () => start.valueAsNumber % DAY_MS === 0;
let lengthMs = NaN;
let isWholeDay = false;

start?.addEventListener("focus", () => {
  lengthMs = end.valueAsNumber - start.valueAsNumber;
  isWholeDay = lengthMs === DAY_MS && startsAtMidnight();
});
start?.addEventListener("input", () => {
  if (!(start.value && lengthMs > 0)) return;
  if (isWholeDay && !startsAtMidnight()) end.value = "";
  else end.valueAsNumber = start.valueAsNumber + lengthMs;
});
