// What the forms for a bill and for a payment (.expense-form) share: the large amount, and the way through
// the outbox. Once the outbox has sent the form, the page goes on to data-next, unless the user has typed
// again.
//
// This module reads only plain numbers, as BigInts in coins, the currency's smallest unit. The peer parses
// what is sent.

import { watch } from "../outbox_store.js";

export const form = document.querySelector(".expense-form");
const { amount, currency, note, once, person } = form.elements;
const WHOLE_DIGITS_MAX = 9;
const STAGE_KEY = "stage of the expense form";
// "taken" by the outbox, and then "sent"; empty once the user types again.
let stage = "";

export const coinPlaces = () => Number(currency.selectedOptions[0].dataset.places ?? 2);

// Both kinds of Arabic digits end in their value, in hexadecimal.
const withLatinDigits = (text) => text.replace(/[٠-٩۰-۹]/g, (digit) => digit.charCodeAt(0) % 16).replace("٫", ".");

// Returns a number in units of its last allowed place: 1250n for "12.5" with two places. Returns null unless
// the text is plain: digits with at most two decimals, and no grouping or currency.
export function parse(text, places) {
  const [, whole, decimals = ""] = withLatinDigits(text.trim()).match(/^(\d*)(?:[.,](\d*))?$/) ?? [];
  // Three digits after a mark may be thousands.
  if (whole === undefined || whole.length > WHOLE_DIGITS_MAX || decimals.length > Math.min(places, 2)) return null;
  return BigInt(whole + decimals.padEnd(places, "0"));
}

export function format(coins) {
  const places = coinPlaces();
  const digits = `${coins}`.padStart(places + 1, "0");
  return places ? `${digits.slice(0, -places)}${form.dataset.mark}${digits.slice(-places)}` : digits;
}

// Fits the amount's field to its text, and sets the label by which the outbox lists the form.
function update() {
  amount.style.setProperty("--characters", Math.max(amount.value.length, 4));
  // A currency in the amount wins over the chosen one.
  const namesCurrency = /[\p{L}\p{Sc}]/u.test(amount.value);
  currency.style.visibility = namesCurrency ? "hidden" : "";
  const coins = parse(amount.value, coinPlaces());
  const total = namesCurrency ? amount.value : `${coins ? format(coins) : amount.value} ${currency.value}`;
  const subject = note ? note.value.trim() : person.selectedOptions[0]?.text;
  form.dataset.label = [subject, total].filter(Boolean).join(": ");
}

// Empties the form for the next entry. A reset is not enough: the page may be a refusal, whose defaults are
// what was typed before.
function emptyForm() {
  const code = currency.value;
  form.reset();
  currency.value = code;
  for (const field of form.querySelectorAll("#amount, #note, [data-for=amounts]")) field.value = "";
  for (const field of form.querySelectorAll("[aria-invalid]")) field.removeAttribute("aria-invalid");
  for (const part of document.querySelectorAll("main :is([name=again], [name=id], .expense-twin, .bad[role=alert])")) {
    part.remove();
  }
  const save = form.querySelector("[data-plain]");
  save.textContent = save.dataset.plain;
  if (once) once.value = crypto.randomUUID();
  form.dispatchEvent(new Event("emptied"));
  update();
}

function setStage(newStage) {
  stage = newStage;
  try {
    sessionStorage.setItem(STAGE_KEY, newStage);
  } catch {
    // The storage is full or forbidden, so a reloaded form stays open.
  }
}

// Returns the stored stage if this page was reloaded, as a kept page is when its peer is back.
function stageBeforeReload() {
  try {
    return performance.getEntriesByType("navigation")[0]?.type === "reload" ? sessionStorage.getItem(STAGE_KEY) : "";
  } catch {
    return "";
  }
}

const isOfForm = (item) => item.path === form.getAttribute("action");

setStage(stageBeforeReload() ?? "");
form.addEventListener("outbox-taken", () => {
  if (!("edits" in form.dataset)) emptyForm();
  setStage("taken");
});
form.addEventListener("input", () => {
  setStage("");
  update();
});
document.addEventListener("outbox-answer", ({ detail: { item, result } }) => {
  if (stage && isOfForm(item)) setStage(result === "done" ? "sent" : "taken");
});
watch((items) => {
  if (stage !== "sent" || items.some(isOfForm)) return;
  stage = ""; // the stored one stays, in case a reload overtakes this
  location.assign(form.dataset.next);
});
addEventListener("pageshow", update);
update();
