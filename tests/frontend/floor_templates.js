// Finds the elements and attributes in a template that the oldest supported browsers lack.

const { complaint, data } = require("./floor.js");

const { elements, global_attributes: globalAttributes } = data.html;
// A page is as usable without these.
const REFINEMENTS = new Set(
  `autocapitalize autocorrect autofocus capture loading name=theme-color name=viewport rel=icon rel=manifest
  rel=modulepreload translate`.split(/\s+/),
);
const JINJA = /\{\{.*?\}\}|\{%.*?%\}|\{#.*?#\}/gs;
const TAG = /<([a-z][\w-]*)((?:"[^"]*"|'[^']*'|[^>"'])*)>/g;
const ATTRIBUTE = /([a-z][\w-]*)(?:=(?:"([^"]*)"|'([^']*)'|(\S*)))?/g;

function* featuresOf(tag, attributes) {
  const element = elements[tag];
  yield [`<${tag}>`, element];
  for (const [, name, ...values] of attributes.matchAll(ATTRIBUTE)) {
    const value = values.join("");
    const attribute = element?.[name] ?? globalAttributes[name];
    yield [name, attribute];
    yield [`${name}=${value}`, attribute?.[value] ?? element?.[`${name}_${value}`]];
  }
}

/** Yield { line, text } for each use. */
function* templateComplaints(template) {
  const html = template.replace(JINJA, (code) => code.replace(/.+/g, " "));
  for (const { 1: tag, 2: attributes, index } of html.matchAll(TAG)) {
    for (const [name, feature] of featuresOf(tag, attributes)) {
      const text = !REFINEMENTS.has(name) && complaint(name, feature);
      if (text) yield { line: html.slice(0, index).split("\n").length, text };
    }
  }
}

module.exports = { templateComplaints };
