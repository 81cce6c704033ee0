// Attach pictures and other files in composers: by button, drag and drop, or paste. Without this
// module they are added when the form is sent.
//
// A file is uploaded at once, and the peer returns its Markdown. The only state is that Markdown,
// in the field "attached" or within the text: the thumbnails are derived from it, and edits in them
// are written back to it. A box with data-single has one picture, whose link is the field "image".

import { withOwner } from "./reach.js";

const FILE = /(!?)\[((?:\\.|[^\]\\])*)\]\((&[A-Za-z0-9+/]{43}=\.sha256(?:\?unbox=[^)\s]*)?)\)/g;
const PLAYED = /^(audio|video):/;
const SPECIAL = /[\\[\]`*<]|~(?=~)|(?<=~)~|(?<![\p{L}\p{N}])_|_(?![\p{L}\p{N}])/gu;
const escaped = (words) => words.replace(/&(?=#?\w+;)/g, "&amp;").replace(SPECIAL, "\\$&");
const plain = (label) => label.replace(/\\([!-/:-@[-`{-~])/g, "$1").replaceAll("&amp;", "&").replace(PLAYED, "");
const STALL_MS = 30_000; // without progress for this long, the connection counts as lost
const ANSWER_MS = 180_000; // the peer may scale other pictures first

const boxOf = (element) => element.closest?.("form")?.querySelector("[data-files]");
const textOf = (box) => box.closest("form").elements.text ?? box.closest("form").elements.description;
const isSingle = (box) => "single" in box.dataset;
const attachedOf = (box) => box.querySelector("[name=attached], [name=image]");
const pickerOf = (box) => box.closest("form").querySelector(".files-pick > input");
const isPicture = ([, sign, label]) => sign === "!" && !PLAYED.test(label);
const filesIn = (text) => [...text.matchAll(FILE)];

// The text as the peer joins it; `value` may also be "defaultValue".
export function wholeText(form, value = "value") {
  const links = filesIn(form.elements.attached[value]).map(([markdown]) => markdown);
  return [form.elements.text[value], ...links].filter(Boolean).join("\n\n");
}

// The size that a text's files add to its message, besides the text itself. Messages are signed as
// JSON with two spaces per level, and "mentions" is on the second level.
export function unitsBeside(text) {
  const mentions = filesIn(text).map(([, , label, link]) => ({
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

// Drafts and the size counter listen for this.
const changed = (box) => (isSingle(box) ? attachedOf(box) : textOf(box)).dispatchEvent(new Event("input", { bubbles: true }));

// Replaces the Markdown of a file, wherever it is.
function rewrite(box, link, markdown) {
  if (isSingle(box)) attachedOf(box).value = "";
  for (const field of isSingle(box) ? [] : [textOf(box), attachedOf(box)]) {
    const value = field.value.replace(FILE, (all, _sign, _label, other) => (other === link ? markdown : all));
    if (value !== field.value) field.value = value.trim() && value;
  }
  changed(box);
}

function copyOf(box, template, name) {
  const item = box.querySelector(template).content.firstElementChild.cloneNode(true);
  call(item, name);
  return item;
}

function call(item, name) {
  for (const each of item.querySelectorAll("[data-which]")) each.textContent = name;
}

// Shows the files of a form. A field that is being edited is left unchanged.
function list(box) {
  const shown = box.querySelector("[data-list]");
  const kept = new Map([...shown.children].map((item) => [item.dataset.link, item]));
  const [text, attached] = [textOf(box).value, attachedOf(box).value];
  const files = new Map(filesIn(isSingle(box) ? `![](${attached})` : `${text} ${attached}`).map((file) => [file[3], file]));
  const items = [...files].map(([link, file]) => {
    const item = kept.get(link) ?? itemOf(box, file);
    const field = item.querySelector("input");
    if (field && field !== document.activeElement) field.value = plain(file[2]);
    call(item, plain(file[2]));
    item.dataset.markdown = file[0];
    item.querySelector("[data-place]")?.toggleAttribute("hidden", text.includes(link));
    return item;
  });
  arrange(shown, items);
  const warning = box.querySelector("[data-located]");
  if (warning) warning.hidden = !warning.dataset.located.split(" ").some((link) => files.has(link));
}

// Makes `items` the children of `parent`. One that is in place is not moved, or it would lose the focus.
function arrange(parent, items) {
  for (const child of [...parent.children]) if (!items.includes(child)) child.remove();
  for (const [place, item] of items.entries()) {
    if (parent.children[place] !== item) parent.insertBefore(item, parent.children[place] ?? null);
  }
}

function itemOf(box, file) {
  const item = copyOf(box, "[data-item]", "");
  item.dataset.link = file[3];
  for (const other of item.querySelectorAll(isPicture(file) ? ".files-icon, .files-name" : "img, .files-asks")) other.remove();
  item.querySelector("img")?.setAttribute("src", pathOf(file[3]));
  return item;
}

// Moves an attachment to the cursor, as a paragraph of the text.
function place(box, { link, markdown }) {
  const text = textOf(box);
  const before = [text.value.slice(0, text.selectionEnd).trimEnd(), markdown].filter(Boolean).join("\n\n");
  const after = text.value.slice(text.selectionEnd).trimStart();
  rewrite(box, link, "");
  text.value = `${before}\n\n${after}`;
  text.setSelectionRange(before.length + 2, before.length + 2);
  text.focus();
  changed(box);
}

// Returns the peer's answer. Only XMLHttpRequest reports the progress of an upload.
function send(box, file, bar, signal, hasConsent) {
  const { large, fault, full, out, most } = box.dataset;
  if (signal.aborted || file.size > most) return { fault: large };
  const [body, request] = [new FormData(), new XMLHttpRequest()];
  body.append("files", file);
  if (isSingle(box)) body.append("picture", "1");
  if ("private" in box.dataset) body.append("private", "1");
  if (hasConsent) body.append("in-public", "yes");
  let timer;
  const wait = (ms) => (clearTimeout(timer), (timer = setTimeout(() => request.abort(), ms)));
  signal.onabort = () => request.abort();
  request.upload.onprogress = ({ loaded, total }) => ((bar.value = loaded / total), wait(STALL_MS));
  request.upload.onload = () => (bar.removeAttribute("value"), wait(ANSWER_MS));
  request.responseType = "json";
  request.open("POST", withOwner("/files"));
  request.send(body);
  wait(STALL_MS);
  return new Promise((resolve) => {
    request.onloadend = () => {
      clearTimeout(timer);
      const why = { 401: out, 413: large, 507: full }[request.status] ?? fault;
      resolve(request.response ?? { fault: why, mayRetry: why !== large });
    };
  });
}

// A form cannot be sent while a file is on its way, unless its button has data-send. Then its script
// waits for "uploaded" on each progress bar. The detail is the file's Markdown, or null if the user must
// look first. Cancelling the event takes the file, which is then not added to the form.
const isBusy = (form) => Boolean(form.querySelector("[data-uploads] progress:not([hidden])"));
const announce = (bar, detail = null) => bar.dispatchEvent(new CustomEvent("uploaded", { detail, cancelable: true }));

function hold(form) {
  const isHeld = isBusy(form);
  for (const button of form.querySelectorAll("button:not([type=button], [disabled], [data-send]), [data-waits]")) {
    button.disabled = button.toggleAttribute("data-waits", isHeld);
  }
}

let turn = Promise.resolve(); // one upload at a time

function upload(box, file, hasConsent = false) {
  const item = copyOf(box, "[data-upload]", file.name);
  const [bar, why, retry, cancel] = item.querySelectorAll("progress, [data-why], button");
  const [form, state, stop] = [box.closest("form"), box.querySelector("[data-state]"), new AbortController()];
  const drop = () => (stop.abort(), item.remove(), hold(form));
  cancel.onclick = () => (announce(bar), drop());
  retry.onclick = () => (drop(), upload(box, file, hasConsent).querySelector("[data-remove]").focus());
  bar.value = 0;
  box.querySelector("[data-uploads]").append(item);
  hold(form);
  turn = turn.then(async () => {
    state.textContent = box.dataset.adding.replace("{name}", () => file.name);
    const { markdown, located = [], fault, mayRetry, consent } = await send(box, file, bar, stop.signal, hasConsent);
    state.textContent = "";
    if (stop.signal.aborted) return;
    const isTaken = !announce(bar, fault || located.length ? null : markdown);
    if (isTaken) return drop();
    if (fault) {
      [bar.hidden, retry.hidden, why.textContent] = [true, !mayRetry && !consent, fault];
      if (consent) {
        retry.textContent = consent;
        hasConsent = true; // for the attempt that this button starts
      }
      return hold(form);
    }
    const [[, , , link]] = filesIn(markdown);
    if (located.length) box.querySelector("[data-located]").dataset.located += ` ${link}`;
    if (isSingle(box)) attachedOf(box).value = link;
    else if (!box.querySelector(`[data-link="${link}"]`)) attachedOf(box).value += ` ${markdown}`;
    if (item.contains(document.activeElement)) pickerOf(box).focus();
    drop();
    changed(box);
    state.textContent = `${box.dataset.added} ${markdown.startsWith("![](") && !isSingle(box) ? box.dataset.asks : ""}`;
  });
  return item;
}

const add = (box, files) => files.slice(0, isSingle(box) ? 1 : Infinity).forEach((file) => upload(box, file));
const prepare = () => document.querySelectorAll("[data-files]").forEach(list);

document.addEventListener("change", ({ target }) => {
  if (!target.matches(".files-pick > input")) return;
  const files = [...target.files];
  target.value = ""; // do not send them again with the form
  add(boxOf(target), files);
});
document.addEventListener("input", ({ target }) => {
  const box = boxOf(target);
  const link = target.matches("[data-describes]") && target.closest("li").dataset.link;
  if (link) rewrite(box, link, `![${escaped(target.value)}](${link})`);
  else if (box && [textOf(box), attachedOf(box)].includes(target)) list(box);
});
document.addEventListener("click", (event) => {
  const button = event.target.closest?.(".files-list :is([data-remove], [data-place])");
  const box = button && boxOf(button);
  if (!box) return;
  const { dataset } = button.closest("li");
  if ("place" in button.dataset) return place(box, dataset);
  pickerOf(box).focus();
  if (dataset.link) rewrite(box, dataset.link, "");
}, true);
document.addEventListener("submit", (event) => {
  if (!isBusy(event.target) || event.submitter?.matches("[data-send]")) return;
  event.preventDefault();
  event.stopPropagation();
}, true);
// Enter in a description would send the message.
document.addEventListener("keydown", (event) => {
  if (event.key === "Enter" && !event.ctrlKey && !event.metaKey && event.target.matches("[data-describes]")) event.preventDefault();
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
  for (const box of document.querySelectorAll("[data-files]")) box.closest("form").classList.toggle("files-over", box === over);
}

document.addEventListener("renewed", prepare);
addEventListener("pageshow", prepare);
prepare();
