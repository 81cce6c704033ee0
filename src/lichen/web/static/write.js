// Shows the size of a message that is near the limit. Without this module the preview does.

import { unitsBeside, wholeText } from "./file_links.js";

// A message is signed as JSON, where some characters count as several, and a channel is a line of
// its own. The base size includes the channel that the page came with.
const lineOf = (name) => (name.trim() ? JSON.stringify(name.trim().replace(/^#/, "")).length + 17 : 0);
const warningOf = (words) => (words.trim() ? JSON.stringify(words.trim()).length + 24 : 0);

// The document listens, because keep.js may replace a form.
document.addEventListener("input", ({ target: { form } }) => {
  const text = form?.querySelector("textarea[data-size-base]");
  const bar = form?.querySelector("[data-size-bar]");
  if (!text || !bar) return;
  const { channel, warning } = form.elements;
  const [typed, first] = [wholeText(form), wholeText(form, "defaultValue")];
  const units =
    Number(text.dataset.sizeBase) +
    (JSON.stringify(typed).length - 2) +
    (unitsBeside(typed) - unitsBeside(first)) +
    (warning ? warningOf(warning.value) - warningOf(warning.defaultValue) : 0) +
    (channel ? lineOf(channel.value) - lineOf(channel.defaultValue) : 0);
  bar.value = units;
  bar.parentElement.hidden = units < bar.parentElement.dataset.sizeFrom;
  form.querySelector("[data-size-used]").textContent = units.toLocaleString(document.documentElement.lang);
});
