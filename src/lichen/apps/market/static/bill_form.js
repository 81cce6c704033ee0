// Shows each person's share while a bill is typed. Without this module the form works all the same.
//
// Each row with data-person has a field (data-for) for each way to split: equally, shares and amounts.
// Amounts are BigInts in coins, the currency's smallest unit. They are divided as in expenses/bills.py, so
// the preview is exact. There is no preview for a number that `parse` does not accept.

import { coinPlaces, form, format, parse } from "./expense_form.js";

const { amount, date, payer, split } = form.elements;
const rows = [...form.querySelectorAll("[data-person]")];
const rest = form.querySelector("[data-rest]");
const sign = form.querySelector("[data-sign]");
const now = new Date();
const today = new Date(Date.UTC(now.getFullYear(), now.getMonth(), now.getDate())).toISOString().slice(0, 10);
const WEIGHT_PLACES = 2;

const fieldOf = (row, splitMethod) => row.querySelector(`[data-for=${splitMethod}]`);
const isRefund = () => amount.value.trim().startsWith("-");
const unsigned = () => amount.value.trim().replace(/^-/, "");

function weightOf(row) {
  if (split.value === "equally") return fieldOf(row, "equally").checked ? 1n : 0n;
  return parse(fieldOf(row, split.value).value, split.value === "shares" ? WEIGHT_PLACES : coinPlaces());
}

// Returns each row's share. Rounding the running sum, in the order of the tags, makes the shares add up to
// the total, and gives the spare coins to the same people as the peer does.
function divide(total, weights, allWeights) {
  const shares = new Map();
  let weightSoFar = 0n;
  let coinsSoFar = 0n;
  for (const row of [...rows].sort((first, second) => (first.dataset.tag < second.dataset.tag ? -1 : 1))) {
    weightSoFar += weights.get(row);
    const coinsDue = (total * weightSoFar) / allWeights;
    shares.set(row, coinsDue - coinsSoFar);
    coinsSoFar = coinsDue;
  }
  return shares;
}

// Returns the text for exact amounts that fall short of the total, or exceed it if `missing` is negative.
function describeRest(missing) {
  if (missing === 0n) return "";
  const text = missing > 0n ? rest.dataset.missing : rest.dataset.surplus;
  return text.replace("{amount}", format(missing > 0n ? missing : -missing));
}

function showShares() {
  const total = parse(unsigned(), coinPlaces());
  const weights = new Map(rows.map((row) => [row, weightOf(row)]));
  const isReadable = Boolean(total) && ![...weights.values()].includes(null);
  const allWeights = isReadable ? [...weights.values()].reduce((sum, weight) => sum + weight, 0n) : 0n;
  const isExact = split.value === "amounts";
  const shares = allWeights && !isExact ? divide(total, weights, allWeights) : new Map();
  for (const row of rows) {
    row.querySelector("[data-share]").textContent = shares.get(row) ? format(shares.get(row)) : "";
    row.classList.toggle("expense-absent", weights.get(row) === 0n && !isExact);
  }
  rest.textContent = isReadable && isExact ? describeRest(total - allWeights) : "";
}

function showPayer() {
  const picture = rows.find((row) => row.dataset.person === payer.value)?.querySelector("img");
  const payerPicture = form.querySelector("[data-payer] > img");
  if (picture && payerPicture) payerPicture.src = picture.src;
}

// Whoever is left out under "Equally" has no shares under "By shares", and the other way round.
function carryOver({ target }) {
  const row = target.closest("[data-person]");
  if (!row) return;
  const [tick, weight] = [fieldOf(row, "equally"), fieldOf(row, "shares")];
  if (target === tick) weight.value = tick.checked ? "1" : "";
  if (target === weight) tick.checked = parse(weight.value, WEIGHT_PLACES) !== 0n;
}

function update() {
  form.dataset.split = split.value;
  sign.setAttribute("aria-pressed", isRefund());
  date.parentElement.classList.toggle("expense-today", date.value === today);
  showShares();
  showPayer();
}

// A phone that is offline shows the form as it kept it, perhaps days ago.
function begin() {
  if ("today" in date.dataset && date.value === date.defaultValue) date.value = today;
  update();
}

// The decimal keypad of a phone may have no minus.
sign.hidden = !matchMedia("(pointer: coarse)").matches;
sign.addEventListener("click", () => {
  amount.value = isRefund() ? unsigned() : `-${unsigned()}`;
  amount.dispatchEvent(new Event("input", { bubbles: true }));
  amount.focus();
});
date.addEventListener("click", () => date.value === today && date.showPicker?.());
form.addEventListener("input", carryOver);
form.addEventListener("input", update);
form.addEventListener("emptied", begin);
addEventListener("pageshow", update);
begin();
