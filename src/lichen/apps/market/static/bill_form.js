// Shows each person's share while a bill is typed. Without this module the form works all the same.
//
// It reads only plain numbers, and shows nothing for any other text: the peer parses what is sent.
// Amounts are BigInts in coins, divided as in expenses/bills.py, so the preview is exact.

const form = document.querySelector(".expense-form");
const { amount, currency, date, payer, split } = form.elements;
const rows = [...form.querySelectorAll("[data-person]")];
const rest = form.querySelector("[data-rest]");
const WEIGHT_PLACES = 2;

const fieldOf = (row, way) => row.querySelector(`[data-for=${way}]`);
const coinPlaces = () => Number(currency.selectedOptions[0].dataset.places ?? 2);

// Returns a number in units of its last allowed place, or null if it is not plain.
function parse(text, places) {
  const [, whole, decimals = ""] = text.trim().match(/^(\d*)(?:[.,](\d{0,3}))?$/) ?? [];
  // Three digits after a mark may be thousands.
  if (whole === undefined || decimals.length > Math.min(places, 2)) return null;
  return BigInt(whole + decimals.padEnd(places, "0"));
}

function format(coins) {
  const places = coinPlaces();
  const digits = `${coins}`.padStart(places + 1, "0");
  return places ? `${digits.slice(0, -places)}${form.dataset.mark}${digits.slice(-places)}` : digits;
}

function weightOf(row) {
  if (split.value === "equally") return fieldOf(row, "equally").checked ? 1n : 0n;
  return parse(fieldOf(row, split.value).value, split.value === "shares" ? WEIGHT_PLACES : coinPlaces());
}

function divide(total, weights, allWeights) {
  const shares = new Map();
  let weightSoFar = 0n;
  let coinsSoFar = 0n;
  for (const row of [...rows].sort((one, other) => (one.dataset.tag < other.dataset.tag ? -1 : 1))) {
    weightSoFar += weights.get(row);
    const coinsDue = (total * weightSoFar) / allWeights;
    shares.set(row, coinsDue - coinsSoFar);
    coinsSoFar = coinsDue;
  }
  return shares;
}

function describeRest(missing) {
  if (missing === 0n) return "";
  const text = missing > 0n ? rest.dataset.missing : rest.dataset.surplus;
  return text.replace("{amount}", format(missing > 0n ? missing : -missing));
}

function showShares() {
  const total = parse(amount.value, coinPlaces());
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
  const shown = form.querySelector("[data-payer] > img");
  if (picture && shown) shown.src = picture.src;
}

function update() {
  form.dataset.split = split.value;
  amount.style.inlineSize = `${Math.max(amount.value.length, 4) + 0.5}ch`;
  showShares();
  showPayer();
}

// A phone that is offline shows the form as it kept it, perhaps days ago.
if ("today" in date.dataset && date.value === date.defaultValue) {
  const now = new Date();
  date.valueAsDate = new Date(Date.UTC(now.getFullYear(), now.getMonth(), now.getDate()));
}
form.addEventListener("input", update);
addEventListener("pageshow", update);
update();
