// The files that the peer has stored for a composer. Its *box* is the element with data-files.
//
// The only state is their Markdown, in the field "attached" or within the text: the thumbnails are
// derived from it, and edits in them are written back to it. A box with data-single has one
// picture, whose link is the field "image".

import { filesIn, pictureMarkdown, previewPath, replaceFile } from "./file_links.js";
import { fill } from "./upload_checks.js";

const MANY_FILES_MIN = 3; // from here on they are counted, and a chat shows them as small tiles

export const boxOf = (element) => element.closest?.("form")?.querySelector("[data-files]");
export const textOf = (box) => box.closest("form").elements.text ?? box.closest("form").elements.description;
export const attachedOf = (box) => box.querySelector("[name=attached], [name=image]");
export const pickerOf = (box) => box.closest("form").querySelector(".files-pick > input");
export const isSingle = (box) => "single" in box.dataset;

// Drafts and the size counter listen for this.
function tellChanged(box) {
  const field = isSingle(box) ? attachedOf(box) : textOf(box);
  field.dispatchEvent(new Event("input", { bubbles: true }));
}

// Notes that the files in `markdown` say where they were made. The box warns of them while it has any.
export function markLocated(box, markdown) {
  for (const { link } of filesIn(markdown)) box.querySelector("[data-located]").dataset.located += ` ${link}`;
}

// Adds a file, from the peer's answer to its upload.
export function attach(box, { markdown, located }) {
  const [{ link }] = filesIn(markdown);
  if (located) markLocated(box, markdown);
  if (isSingle(box)) attachedOf(box).value = link;
  else if (!box.querySelector(`[data-link="${link}"]`)) attachedOf(box).value += ` ${markdown}`;
  tellChanged(box);
}

// Replaces the Markdown of a file, wherever it is.
export function rewrite(box, link, markdown) {
  if (isSingle(box)) attachedOf(box).value = "";
  for (const field of isSingle(box) ? [] : [textOf(box), attachedOf(box)]) {
    const value = replaceFile(field.value, link, markdown);
    if (value !== field.value) field.value = value.trim() && value;
  }
  tellChanged(box);
}

// Moves an attachment to the cursor, as a paragraph of the text.
export function place(box, { link, markdown }) {
  const text = textOf(box);
  const before = [text.value.slice(0, text.selectionEnd).trimEnd(), markdown].filter(Boolean).join("\n\n");
  const after = text.value.slice(text.selectionEnd).trimStart();
  rewrite(box, link, "");
  text.value = `${before}\n\n${after}`;
  text.setSelectionRange(before.length + 2, before.length + 2);
  text.focus();
  tellChanged(box);
}

export const copyTemplate = (box, selector) => box.querySelector(selector).content.firstElementChild.cloneNode(true);

export function showName(item, name) {
  for (const element of item.querySelectorAll("[data-which]")) element.textContent = name;
}

// Shows the files of a form. A field that is being edited is left unchanged.
export function showFiles(box) {
  const list = box.querySelector("[data-list]");
  const itemsByLink = new Map([...list.children].map((item) => [item.dataset.link, item]));
  const text = textOf(box).value;
  const attached = attachedOf(box).value;
  const markdown = isSingle(box) ? pictureMarkdown(attached) : `${text} ${attached}`;
  const files = new Map(filesIn(markdown).map((file) => [file.link, file]));
  const items = [...files.values()].map((file) => {
    const item = itemsByLink.get(file.link) ?? itemOf(box, file);
    const field = item.querySelector("input");
    if (field && field !== document.activeElement) field.value = file.label;
    showName(item, file.label);
    item.dataset.markdown = file.markdown;
    item.querySelector("[data-place]")?.toggleAttribute("hidden", text.includes(file.link));
    return item;
  });
  arrange(list, items);
  const warning = box.querySelector("[data-located]");
  if (warning) warning.hidden = !warning.dataset.located.split(" ").some((link) => files.has(link));
  showCount(box);
}

export function showCount(box) {
  const done = box.querySelector("[data-list]").childElementCount;
  const all = done + box.querySelector("[data-uploads]").childElementCount;
  const line = box.querySelector("[data-added-count]");
  line.textContent = fill(line.dataset.addedCount, { done, all });
  line.hidden = all < MANY_FILES_MIN;
  box.classList.toggle("files-many", all >= MANY_FILES_MIN);
}

// Makes `items` the children of `parent`. One that is in place is not moved, or it would lose the focus.
function arrange(parent, items) {
  for (const child of [...parent.children]) if (!items.includes(child)) child.remove();
  for (const [index, item] of items.entries()) {
    if (parent.children[index] !== item) parent.insertBefore(item, parent.children[index] ?? null);
  }
}

function itemOf(box, { link, isPicture }) {
  const item = copyTemplate(box, "[data-item]");
  item.dataset.link = link;
  for (const unsuitable of item.querySelectorAll(isPicture ? ".files-icon, .files-name" : "img, .files-asks"))
    unsuitable.remove();
  item.querySelector("img")?.setAttribute("src", previewPath(link));
  return item;
}
