// Shows the size of a message that is near the limit, in the composer's [data-size-bar]. Without this module
// the preview does. The size is counted in UTF-16 units, starting from the text area's data-size-base.

import { unitsBeside, wholeText } from "./file_links.js";

// A message is signed as JSON, where some characters count as several. A channel or a warning is a line of
// its own: 17 and 24 are its indentation, its key ("channel", "contentWarning"), and the punctuation with the
// line break. The base size includes the channel that the page came with.
const channelUnits = (name) => (name.trim() ? JSON.stringify(name.trim().replace(/^#/, "")).length + 17 : 0);
const warningUnits = (warning) => (warning.trim() ? JSON.stringify(warning.trim()).length + 24 : 0);

// The document listens, because keep.js may replace a form.
document.addEventListener("input", ({ target: { form } }) => {
  const text = form?.querySelector("textarea[data-size-base]");
  const bar = form?.querySelector("[data-size-bar]");
  if (!text || !bar) return;
  const { channel, warning } = form.elements;
  const [typed, original] = [wholeText(form), wholeText(form, "defaultValue")];
  const units =
    Number(text.dataset.sizeBase) +
    (JSON.stringify(typed).length - 2) +
    (unitsBeside(typed) - unitsBeside(original)) +
    (warning ? warningUnits(warning.value) - warningUnits(warning.defaultValue) : 0) +
    (channel ? channelUnits(channel.value) - channelUnits(channel.defaultValue) : 0);
  bar.value = units;
  bar.parentElement.hidden = units < bar.parentElement.dataset.sizeFrom;
  form.querySelector("[data-size-used]").textContent = units.toLocaleString(document.documentElement.lang);
});
