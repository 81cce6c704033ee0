// Attach pictures and other files in composers: by button, drag and drop, or paste. Without this
// module they are added when the form is sent.
//
// A file is uploaded at once, and the peer returns its Markdown. The text is the only state: the
// list below it is derived from it, and edits in the list are written back to it.

const FILE = /(!?)\[((?:\\.|[^\]\\])*)\]\((&[A-Za-z0-9+/]{43}=\.sha256(?:\?unbox=[^)\s]*)?)\)/g;
const PLAYED = /^(audio|video):/;
const SPECIAL = /[\\[\]`*<]|~(?=~)|(?<=~)~|(?<![\p{L}\p{N}])_|_(?![\p{L}\p{N}])/gu;
const escaped = (words) => words.replace(/&(?=#?\w+;)/g, "&amp;").replace(SPECIAL, "\\$&");
const plain = (label) => label.replace(/\\([!-/:-@[-`{-~])/g, "$1").replaceAll("&amp;", "&").replace(PLAYED, "");

const boxOf = (element) => element.closest?.("form")?.querySelector("[data-files]");
const textOf = (box) => box.closest("form").elements.text;
const isPicture = ([, sign, label]) => sign === "!" && !PLAYED.test(label);

// The size that a text's files add to its message, besides the text itself. Messages are signed as
// JSON with two spaces per level, and "mentions" is on the second level.
export function unitsBeside(text) {
  const mentions = [...text.matchAll(FILE)].map(([, , label, link]) => ({
    link,
    name: plain(label),
    type: "image/jpeg",
    size: 100_000,
  }));
  const lines = JSON.stringify({ mentions }, null, 2).split("\n").slice(1, -1);
  return mentions.length && lines.reduce((units, line) => units + line.length + 3, 1);
}

function pathOf(link) {
  const [id, query] = link.split("?unbox=");
  const path = `/blob/${id.slice(1, 44).replaceAll("+", "-").replaceAll("/", "_")}`;
  return query ? `${path}?unbox=${encodeURIComponent(query)}` : path;
}

function write(text, value) {
  if (text.value === value) return;
  text.value = value;
  text.dispatchEvent(new Event("input", { bubbles: true }));
}

// Lists the files that a text links. A field that is being edited is left unchanged.
function list(box) {
  const shown = box.querySelector("[data-list]");
  const kept = new Map([...shown.children].filter(({ dataset }) => dataset.link).map((item) => [item.dataset.link, item]));
  const items = [...textOf(box).value.matchAll(FILE)].map((file) => {
    const item = kept.get(file[3]) ?? itemOf(box, file);
    const field = item.querySelector("input");
    if (field && field !== document.activeElement) field.value = plain(file[2]);
    item.querySelector("[data-which]").textContent = ` ${plain(file[2])}`;
    return item;
  });
  const isSame = items.length === shown.children.length && items.every((item, place) => item === shown.children[place]);
  if (!isSame) shown.replaceChildren(...items);
  const warning = box.querySelector("[data-located]");
  const located = warning.dataset.located.split(" ");
  warning.hidden = !items.some(({ dataset }) => located.includes(dataset.link));
}

function itemOf(box, file) {
  const item = box.querySelector("[data-item]").content.firstElementChild.cloneNode(true);
  const [, , label, link] = file;
  item.dataset.link = link;
  const picture = item.querySelector("img");
  if (isPicture(file)) {
    picture.src = pathOf(link);
    item.querySelector(".files-icon").remove();
    item.querySelector("[data-names]").remove();
  } else {
    picture.remove();
    item.querySelector("[data-asks]").remove();
    item.querySelector("input").remove();
    item.querySelector("[data-names]").textContent = plain(label);
  }
  return item;
}

function describe(field) {
  const text = textOf(boxOf(field));
  const { link } = field.closest("li").dataset;
  write(
    text,
    text.value.replace(FILE, (all, sign, _label, other) => (other === link ? `${sign}[${escaped(field.value)}](${link})` : all)),
  );
}

function remove(item) {
  const box = boxOf(item);
  const text = textOf(box);
  write(text, text.value.replace(FILE, (all, _sign, _label, link) => (link === item.dataset.link ? "" : all)).replace(/\n{3,}/g, "\n\n").trimEnd());
  box.querySelector("input[type=file]").focus();
}

async function send(box, file) {
  const body = new FormData();
  body.append("files", file);
  if ("private" in box.dataset) body.append("private", "1");
  try {
    const response = await fetch("/files", { method: "POST", body });
    return response.status === 413 ? { fault: box.dataset.large } : await response.json();
  } catch {
    return { fault: box.dataset.fault };
  }
}

function insert(text, markdown) {
  const before = text.value.slice(0, text.selectionEnd).trimEnd();
  const after = text.value.slice(text.selectionEnd).trimStart();
  const place = [before, markdown].filter(Boolean).join("\n\n");
  write(text, `${place}\n\n${after}`);
  text.setSelectionRange(place.length + 2, place.length + 2);
}

let turn = Promise.resolve();
const add = (box, files) => (turn = turn.then(() => addInTurn(box, files)));

// Uploads one file at a time. The form cannot be sent meanwhile.
async function addInTurn(box, files) {
  const state = box.querySelector("[data-state]");
  const buttons = [...box.closest("form").querySelectorAll("button:not([type=button], [disabled])")];
  for (const button of buttons) button.disabled = true;
  const told = new Set();
  let isBad = false;
  for (const file of files) {
    state.textContent = box.dataset.adding.replace("{name}", () => file.name);
    const { markdown, located = [], fault } = await send(box, file);
    if (fault) {
      told.add(fault);
      isBad = true;
      continue;
    }
    box.querySelector("[data-located]").dataset.located += ` ${located.join(" ")}`;
    insert(textOf(box), markdown);
    told.add(box.dataset.added);
    if (markdown.startsWith("![](")) told.add(box.dataset.asks);
  }
  for (const button of buttons) button.disabled = false;
  state.textContent = [...told].join(" ");
  state.classList.toggle("bad", isBad);
}

function prepare() {
  for (const box of document.querySelectorAll("[data-files]")) {
    box.querySelector("[data-scripted]").hidden = false;
    list(box);
  }
}

document.addEventListener("change", ({ target }) => {
  if (!target.matches("[data-files] input[type=file]") || !target.files.length) return;
  const files = [...target.files];
  target.value = ""; // do not send them again with the form
  add(boxOf(target), files);
});
document.addEventListener("input", ({ target }) => {
  const box = boxOf(target);
  if (box && target.matches("[data-describes]")) describe(target);
  else if (box && target === textOf(box)) list(box);
});
document.addEventListener("click", ({ target }) => {
  const button = target.closest?.("[data-files] [data-remove]");
  if (button) remove(button.closest("li"));
});
document.addEventListener("paste", (event) => {
  const box = boxOf(event.target);
  const { files, types } = event.clipboardData;
  // Text copied from an office program comes with a picture of it as well.
  if (!box || !files.length || types.includes("text/plain")) return;
  event.preventDefault();
  add(box, [...files]);
});

const hasFiles = (event) => event.dataTransfer?.types.includes("Files");
document.addEventListener("dragover", (event) => {
  if (!hasFiles(event)) return;
  event.preventDefault(); // outside a composer too, or the browser would open the file
  const box = boxOf(event.target);
  event.dataTransfer.dropEffect = box ? "copy" : "none";
  mark(box);
});
document.addEventListener("dragleave", (event) => event.relatedTarget ?? mark(null));
document.addEventListener("drop", (event) => {
  if (!hasFiles(event)) return;
  event.preventDefault();
  mark(null);
  const box = boxOf(event.target);
  if (box) add(box, [...event.dataTransfer.files]);
});

function mark(over) {
  for (const box of document.querySelectorAll("[data-files]")) box.classList.toggle("over", box === over);
}

document.addEventListener("renewed", prepare);
addEventListener("pageshow", prepare);
