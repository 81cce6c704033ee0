// Reads and writes the Markdown that links files in a composer, as node/attachments/files.py writes it. A
// *link* is a blob's id, followed by "?unbox=" and the key if the file is encrypted.

const FILE = /(!?)\[((?:\\.|[^\]\\])*)\]\((&[A-Za-z0-9+/]{43}=\.sha256(?:\?unbox=[^)\s]*)?)\)/g;
const PLAYED = /^(audio|video):/;
// The group matches an underscore within a word, which has no meaning in Markdown.
const SPECIAL = /([\p{L}\p{N}]_(?=[\p{L}\p{N}]))|[\\[\]`*<_]|~{2,}/gu;

function escapeLabel(label) {
  return label
    .replace(/&(?=#?\w+;)/g, "&amp;")
    .replace(SPECIAL, (match, inWord) => inWord ?? match.replace(/./g, "\\$&"));
}

function plainLabel(label) {
  return label
    .replace(/\\([!-/:-@[-`{-~])/g, "$1")
    .replaceAll("&amp;", "&")
    .replace(PLAYED, "");
}

export function filesIn(text) {
  return [...text.matchAll(FILE)].map(([markdown, sign, label, link]) => ({
    markdown,
    link,
    label: plainLabel(label),
    isPicture: sign === "!" && !PLAYED.test(label),
  }));
}

export const pictureMarkdown = (link, description = "") => `![${escapeLabel(description)}](${link})`;

export function replaceFile(text, link, markdown) {
  return text.replace(FILE, (match, _sign, _label, matchedLink) => (matchedLink === link ? markdown : match));
}

export function previewPath(link) {
  const [id, key] = link.split("?unbox=");
  const path = `/blob/${id.slice(1, 44).replaceAll("+", "-").replaceAll("/", "_")}`;
  return key ? `${path}?unbox=${encodeURIComponent(key)}&preview=1` : `${path}?preview=1`;
}

// Returns a form's text followed by its attachments, as the peer joins them. `value` names the property to
// read from the fields, and may also be "defaultValue".
export function wholeText(form, value = "value") {
  const links = filesIn(form.elements.attached[value]).map(({ markdown }) => markdown);
  return [form.elements.text[value], ...links].filter(Boolean).join("\n\n");
}

// The size that a text's files add to its message, besides the text itself. Messages are signed as
// JSON with two spaces per level, and "mentions" is on the second level.
export function unitsBeside(text) {
  const mentions = filesIn(text).map(({ label, link }) => ({ link, name: label, type: "image/jpeg", size: 100_000 }));
  const lines = JSON.stringify({ mentions }, null, 2).split("\n").slice(1, -1);
  return mentions.length && lines.reduce((units, line) => units + line.length + 3, 1);
}
