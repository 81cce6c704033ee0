// Finds, fills and presses the controls of a page, for presses.py.

const TEXT = "Away until the 14th";
const DAY = new Date(Date.now() + 7 * 86_400_000).toISOString().slice(0, 10);
const TYPED = {
  date: DAY,
  time: "18:00",
  "datetime-local": `${DAY}T18:00`,
  number: "1",
};
// Choices that decide who reads a form. Each is sent with every button.
const READERS = /^(readers|circle|audience|public|private|for)$/;
// Hidden fields by which forms with one target differ.
const MEANINGS = /^(act|kind|edit|private|continues|group)$/;
// Buttons whose forms a script sends.
const SCRIPTED = ".poll-row, .reacts, [data-send]";

const choicesOf = (form) =>
  [...form.elements]
    .filter((field) => READERS.test(field.name))
    .flatMap((field) => [
      ...(field.options ??
        (field.matches("[type=radio], [type=checkbox]") ? [field] : [])),
    ])
    .filter(
      (choice) =>
        choice.type === "checkbox" || !(choice.checked || choice.selected),
    );

function controls(page, path) {
  const found = new Map();
  for (const button of page.querySelectorAll("button:enabled")) {
    const { form, name, value } = button;
    if (!form || button.type !== "submit") {
      found.set(`script ${button.className} ${Object.keys(button.dataset)}`, {
        button,
      });
      continue;
    }
    const action =
      button.getAttribute("formaction") ?? form.getAttribute("action") ?? path;
    const hidden = [...form.querySelectorAll("[type=hidden]")].filter((each) =>
      MEANINGS.test(each.name),
    );
    const fields = hidden.map((each) =>
      /^(act|kind)$/.test(each.name) ? each.value : each.name,
    );
    const target = action.split(/[?#]/)[0];
    // Buttons that differ only in a number, an emoji or a path do the same.
    const key = `${target} [${fields}] ${name}=${/^[a-z-]+$/.test(value) ? value : ""}`;
    found.set(key, { button, action });
    if (button.closest(SCRIPTED))
      found.set(`script ${target.split("/", 3).join("/")}`, { button });
    const picker = form.querySelector("[type=file]");
    if (picker) found.set(`${target} with a file`, { button, action, picker });
    const box = form.querySelector("[data-files]");
    if (box)
      found.set(
        `script upload ${"private" in box.dataset} ${"single" in box.dataset}`,
        { picker },
      );
    for (const choice of choicesOf(form))
      found.set(`${key} for ${choice.value}`, { button, action, choice });
  }
  return found;
}

function fill(field) {
  if (field.matches("[type=checkbox], [type=radio]"))
    field.checked ||= field.required;
  else if (
    field.value ||
    field.matches("[type=hidden], [type=file], [hidden], [readonly]")
  )
    return;
  else if (field.matches("textarea"))
    field.value = /options/.test(field.name)
      ? `${DAY} 10:00\n${DAY} 12:00`
      : TEXT;
  else if (
    field.required ||
    /title|name|public|private|channel|word|reason/.test(field.name)
  )
    field.value = TYPED[field.type] ?? TEXT;
}

async function picture() {
  const canvas = Object.assign(document.createElement("canvas"), {
    width: 8,
    height: 8,
  });
  return new File(
    [await new Promise((resolve) => canvas.toBlob(resolve))],
    "door.png",
  );
}

async function load(...request) {
  const response = await fetch(...request);
  if (response.status === 500) throw new Error(`${response.url} failed`);
  const { pathname, search } = new URL(response.url);
  return { html: await response.text(), path: pathname + search };
}

const parse = ({ html }) => new DOMParser().parseFromString(html, "text/html");

async function send({ button, action, choice, picker }) {
  const { form } = button;
  if (choice) choice.selected = choice.checked = !choice.checked;
  form.querySelectorAll("input, textarea").forEach(fill);
  const fields = new FormData(form, button);
  if (picker) fields.set(picker.name, await picture());
  const method =
    button.getAttribute("formmethod") ?? form.getAttribute("method");
  if (method === "post") return load(action, { method, body: fields });
  return load(`${action.split(/[?#]/)[0]}?${new URLSearchParams(fields)}`);
}

window.presses = {
  // Opens a page, or sends a form of one that was opened earlier, as a browser without scripts does.
  async take({ key, ...start }) {
    let shown = await (key
      ? send(controls(parse(start), start.path).get(key))
      : load(start.path));
    const button = parse(shown).querySelector(
      "#consent [name=in-public][value=no]",
    );
    if (button) shown = await send({ button, action: shown.path });
    const { path } = shown;
    const page = parse(shown);
    const targets = [...page.querySelectorAll("a[href]:not([href^='#'])")].map(
      (each) => new URL(each.getAttribute("href"), location.origin + path),
    );
    return {
      ...shown,
      isDeclined: Boolean(button),
      hasLostText:
        Boolean(button?.form.innerHTML.includes(TEXT)) &&
        !page.body.innerHTML.includes(TEXT),
      keys: button ? [] : [...controls(page, path).keys()],
      links: targets
        .filter((each) => each.origin === location.origin)
        .map((each) => each.pathname + each.search),
    };
  },

  // Presses a button of the page that is shown, or chooses a file there.
  async press(key) {
    const { button, picker } =
      controls(document, location.pathname).get(key) ?? {};
    if (picker) {
      const chosen = new DataTransfer();
      chosen.items.add(await picture());
      picker.files = chosen.files;
      picker.dispatchEvent(new Event("change", { bubbles: true }));
    }
    button?.form?.querySelectorAll("input, textarea").forEach(fill);
    setTimeout(() => button?.click());
    return Boolean(button ?? picker);
  },
};
