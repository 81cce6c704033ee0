// Finds, fills and presses the controls of a page, for presses.py.

const TEXT = "Away until the 14th";
const DAY = new Date(Date.now() + 7 * 86_400_000).toISOString().slice(0, 10);
const TYPED = { date: DAY, time: "18:00", "datetime-local": `${DAY}T18:00`, number: "1" };
// Choices that decide who reads a form. Each is sent with every button.
const READERS = /^(readers|circle|audience|public|private|for)$/;

const choicesOf = (form) =>
  [...form.elements]
    .filter((field) => READERS.test(field.name))
    .flatMap((field) => [...(field.options ?? (field.matches("[type=radio], [type=checkbox]") ? [field] : []))])
    .filter((choice) => choice.type === "checkbox" || !(choice.checked || choice.selected));

function controls() {
  const found = new Map();
  for (const button of document.querySelectorAll("button:enabled")) {
    const { form, name, value } = button;
    if (!form || button.type !== "submit") {
      found.set(`script ${button.className} ${Object.keys(button.dataset)}`, { button });
      continue;
    }
    const action = button.getAttribute("formaction") ?? form.getAttribute("action") ?? location.pathname;
    const hidden = [...form.querySelectorAll("[type=hidden]:not([name=back], [name=page-owner])")];
    const fields = hidden.map((each) => (/^(act|kind)$/.test(each.name) ? each.value : each.name));
    // Buttons that differ only in a number, an emoji or a path do the same.
    const key = `${action} [${fields}] ${name}=${/^[a-z-]+$/.test(value) ? value : ""}`;
    found.set(key, { button });
    for (const choice of choicesOf(form)) found.set(`${key} for ${choice.value}`, { button, choice });
  }
  return found;
}

function fill(field) {
  if (field.matches("[type=checkbox], [type=radio]")) field.checked ||= field.required;
  else if (field.value || field.matches("[type=hidden], [type=file], [hidden], [readonly]")) return;
  else if (field.matches("textarea")) field.value = /options/.test(field.name) ? `${DAY} 10:00\n${DAY} 12:00` : TEXT;
  else if (field.required || /title|name|public|private|channel|word|reason/.test(field.name))
    field.value = TYPED[field.type] ?? TEXT;
}

window.presses = {
  survey: () => ({
    keys: [...controls().keys()],
    links: [...document.links].filter((a) => a.origin === location.origin).map((a) => a.pathname + a.search),
    pickers: [...document.querySelectorAll("[type=file]")].map((each) => each.form.getAttribute("action")),
  }),
  press(key) {
    const { button, choice } = controls().get(key) ?? {};
    if (!button) return false;
    for (const each of document.querySelectorAll("details")) each.open = true;
    if (choice?.matches("option")) choice.selected = true;
    else choice?.click();
    for (const field of button.form?.querySelectorAll("input, textarea") ?? []) fill(field);
    if (button.form) button.form.noValidate = true;
    setTimeout(() => button.click());
    return true;
  },
};
