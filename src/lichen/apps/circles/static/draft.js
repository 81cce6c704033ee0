// Keeps what is typed into the form of a question (form[data-draft] in ask.html and change.html) across a
// reload. The copy is encrypted, and ends with the tab. It is removed when the form is published or
// cancelled.

import { fetchKey, seal, unseal } from "../sealed.js";

const form = document.querySelector("form[data-draft]");
const key = `question ${form.dataset.draft}`;
const fields = [...form.querySelectorAll("[name]:not(button, [type=hidden])")];
const isBox = (field) => field.matches("[type=checkbox], [type=radio]");
const nameOf = (field) => (isBox(field) ? `${field.name} ${field.value}` : field.name);
const valueOf = (field) => (isBox(field) ? field.checked : field.value);
const edited = new Set();
let turn = 0; // only the latest change is stored, however long encrypting takes

// Without storage or without the key, the form works but is not kept.
const ignore = () => {};

// Fills in the stored values, except in fields that the user has edited meanwhile.
async function restore() {
  await fetchKey();
  const sealed = sessionStorage.getItem(key);
  const typed = sealed ? JSON.parse(await unseal(sealed)) : {};
  for (const field of fields) {
    const value = typed[nameOf(field)] ?? valueOf(field);
    if (edited.has(field) || value === valueOf(field)) continue;
    field[isBox(field) ? "checked" : "value"] = value;
    field.closest("details")?.toggleAttribute("open", true);
    field.dispatchEvent(new Event("restored"));
  }
}

async function save() {
  const ownTurn = ++turn;
  await restored;
  const typed = Object.fromEntries(fields.map((field) => [nameOf(field), valueOf(field)]));
  const sealed = await seal(JSON.stringify(typed));
  if (ownTurn === turn) sessionStorage.setItem(key, sealed);
}

async function discard() {
  turn += 1;
  sessionStorage.removeItem(key);
}

// A page that answers the form has what was typed. Only its reload has less than the copy.
const isAnswer = "answer" in form.dataset && performance.getEntriesByType("navigation")[0]?.type !== "reload";
const restored = isAnswer ? null : restore().catch(ignore);
if (isAnswer) save().catch(ignore);

for (const type of ["input", "picked"]) {
  form.addEventListener(type, ({ target }) => {
    edited.add(target);
    save().catch(ignore);
  });
}
form.querySelector("[data-cancel]").addEventListener("click", () => discard().catch(ignore));

// The page is left only once the peer has answered. If it refuses, its page saves the form again.
let isSent = false;
document.addEventListener("submit", ({ target }) => (isSent = target.action === form.action), true);
document.addEventListener("peer", ({ detail }) => (isSent &&= !detail.isAway));
addEventListener("pagehide", () => isSent && discard().catch(ignore));
addEventListener("pageshow", () => (isSent = false));
