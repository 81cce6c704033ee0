// An ESLint rule: a script uses nothing that the oldest supported browsers lack, unless the same file
// tests for it with `in`, `typeof` or `?.`, or reads it from `window` or `navigator` as a condition.
// Types are not known, so members are judged by their names.

const { complaint, data, lacking } = require("./floor.js");

const { builtins, classes, regular_expressions: patterns } = data.javascript;
const COMMON_TYPES = `Array ArrayBuffer Map Promise RegExp Set String Uint8Array AbortSignal Blob Document Element
  Event File FormData Headers HTMLButtonElement HTMLDialogElement HTMLElement HTMLFormElement HTMLInputElement
  IDBObjectStore Node Request Response URL URLSearchParams`.split(/\s+/);
const TYPE_OF_GLOBAL = { document: "Document", navigator: "Navigator", crypto: "Crypto", performance: "Performance" };
const WINDOWS = ["window", "self", "globalThis"];
// Our own objects have members of these names.
const EVERYDAY_NAMES = ["bytes", "command", "priority", "resize", "transfer"];
const PATTERN_PARTS = [
  [/\(\?<[=!]/, "lookbehind", patterns.lookbehind_assertion],
  [/\(\?[ims-]+:/, "a modifier in a pattern", patterns.modifier],
];

const typeNamed = (name) => builtins[name] ?? data.api[name];
const globalNamed = (name) => typeNamed(name) ?? data.api.Window[name];
const commonTypes = COMMON_TYPES.map(typeNamed);
const isCondition = (node) => node.parent.test === node || ["!", "&&", "||", "??"].includes(node.parent.operator);
// The global itself is reported, or tested for.
const isOfMissingGlobal = (node) => lacking(globalNamed(node.object?.name)).length > 0;

function memberNamed(name) {
  const features = commonTypes.map((type) => type[name]).filter(Boolean);
  return !EVERYDAY_NAMES.includes(name) && features.every((each) => lacking(each).length) ? features[0] : null;
}

function memberOf(object, name) {
  if (object.name === "dataset" || object.property?.name === "dataset") return null;
  if (WINDOWS.includes(object.name)) return globalNamed(name);
  const type = typeNamed(TYPE_OF_GLOBAL[object.name] ?? object.name ?? object.callee?.name);
  return type?.[`${name}_static`] ?? type?.[name] ?? memberNamed(name);
}

function create(context) {
  const uses = [];
  const tested = new Set();
  const use = (node, name, feature) => feature && uses.push({ node, name, feature });
  const test = (node) => tested.add(node.property?.name ?? node.name ?? node.value);

  function useText(node, text) {
    for (const [part, name, feature] of PATTERN_PARTS) if (part.test(text)) use(node, name, feature);
    for (const [whole, name] of text.matchAll(/:([a-z-]+)/g)) use(node, whole, data.css.selectors[name]);
  }

  return {
    MemberExpression(node) {
      if (node.optional) test(node.object);
      if (isCondition(node) && [...WINDOWS, "navigator"].includes(node.object.name)) test(node);
      if (!node.computed) use(node, node.property.name, memberOf(node.object, node.property.name));
    },
    "CallExpression[optional=true]": (node) => test(node.callee),
    "BinaryExpression[operator='in']": (node) => test(node.left),
    "UnaryExpression[operator='typeof']": (node) => test(node.argument),
    "CallExpression[callee.property.name='assign'] > ObjectExpression > Property": (node) =>
      use(node, node.key.name, memberNamed(node.key.name)),
    "NewExpression[callee.name='FormData'][arguments.length=2]": (node) =>
      use(node, "FormData's submitter", data.api.FormData.FormData.submitter),
    "Property[key.name='type'][value.value='module']": (node) =>
      use(node, "a module as a worker", data.api.Worker.Worker.ecmascript_modules),
    StaticBlock: (node) => use(node, "a static block", classes.static.initialization_blocks),
    Literal: (node) => useText(node, node.raw),
    TemplateElement: (node) => useText(node, node.value.raw),
    "Program:exit"() {
      for (const { name, references } of context.sourceCode.scopeManager.globalScope.variables) {
        for (const { identifier } of references) use(identifier, name, globalNamed(name));
      }
      for (const { node, name, feature } of uses) {
        const message = !tested.has(name) && !isOfMissingGlobal(node) && complaint(name, feature);
        if (message) context.report({ node, message });
      }
    },
  };
}

module.exports = { create };
