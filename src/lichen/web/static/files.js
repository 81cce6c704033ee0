// Attach pictures and other files in composers: by button, drag and drop, or paste. Without this
// module they are added when the form is sent.
//
// upload_rows.js uploads a file at once, and file_list.js shows it when the peer has it.

import { pictureMarkdown } from "./file_links.js";
import { attachedOf, boxOf, pickerOf, place, rewrite, showFiles, textOf } from "./file_list.js";
import { addFiles, hasUnfinished } from "./upload_rows.js";

document.addEventListener("change", ({ target }) => {
  if (!target.matches(".files-pick > input")) return;
  addFiles(target.form, [...target.files]);
  target.value = ""; // do not send them again with the form
});

document.addEventListener("input", ({ target }) => {
  const box = boxOf(target);
  const link = target.matches("[data-describes]") && target.closest("li").dataset.link;
  if (link) rewrite(box, link, pictureMarkdown(link, target.value));
  else if (box && [textOf(box), attachedOf(box)].includes(target)) showFiles(box);
});

function removeOrPlace({ target }) {
  const button = target.closest?.(".files-list [data-link] :is([data-remove], [data-place])");
  const box = button && boxOf(button);
  if (!box) return;
  const { dataset } = button.closest("li");
  if ("place" in button.dataset) return place(box, dataset);
  pickerOf(box).focus();
  rewrite(box, dataset.link, "");
}

// Stops a form whose files are unfinished, unless the script of its button (data-send) takes care of them.
function holdForm(event) {
  if (!hasUnfinished(event.target) || event.submitter?.matches("[data-send]")) return;
  event.preventDefault();
  event.stopPropagation();
}

document.addEventListener("click", removeOrPlace, true);
document.addEventListener("submit", holdForm, true);

// A tile is wider while its description has the focus, so its button would move away during the press.
document.addEventListener("mousedown", (event) => {
  if (event.target.closest?.(".files-many [data-remove]")) event.preventDefault();
});

// Enter in a description would send the message.
document.addEventListener("keydown", (event) => {
  const isEnter = event.key === "Enter" && !event.ctrlKey && !event.metaKey;
  if (isEnter && event.target.matches("[data-describes]")) event.preventDefault();
});

document.addEventListener("paste", (event) => {
  const box = boxOf(event.target);
  const { files, types } = event.clipboardData;
  // Text copied from an office program comes with a picture of it as well.
  if (!box || !files.length || types.includes("text/plain")) return;
  event.preventDefault();
  addFiles(box.closest("form"), [...files]);
});

const hasFiles = (event) => event.dataTransfer?.types.includes("Files");
document.addEventListener("dragover", (event) => {
  if (!hasFiles(event)) return;
  event.preventDefault(); // outside a composer too, or the browser would open the file
  const box = boxOf(event.target);
  event.dataTransfer.dropEffect = box ? "copy" : "none";
  markDropTarget(box);
});
document.addEventListener("dragleave", (event) => event.relatedTarget ?? markDropTarget(null));
document.addEventListener("drop", (event) => {
  if (!hasFiles(event)) return;
  event.preventDefault();
  markDropTarget(null);
  const box = boxOf(event.target);
  if (box) addFiles(box.closest("form"), [...event.dataTransfer.files]);
});

function markDropTarget(targetBox) {
  for (const box of document.querySelectorAll("[data-files]"))
    box.closest("form").classList.toggle("files-over", box === targetBox);
}

const showAll = () => document.querySelectorAll("[data-files]").forEach(showFiles);
document.addEventListener("renewed", showAll);
addEventListener("pageshow", showAll);
showAll();
