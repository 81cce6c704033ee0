// An ESLint rule: a style sheet uses what the oldest supported browsers lack only inside an @supports
// that they fail, or after a declaration of the same property that they understand.

const { complaint, data } = require("./floor.js");

const { properties, selectors, types, "at-rules": atRules } = data.css;
// A page is as usable without these.
const REFINEMENTS = new Set([
  ...`@page ::-moz-progress-bar ::-webkit-details-marker ::-webkit-progress-bar ::-webkit-progress-value ::selection
  accent-color box-decoration-break break-after container container-type cursor field-sizing forced-color-adjust
  forced-colors overflow-anchor overscroll-behavior overscroll-behavior-inline prefers-contrast print-color-adjust
  resize scrollbar-color scrollbar-width size text-size-adjust text-wrap`.split(/\s+/),
  "align-content: start", // only flex boxes lack it
  "user-select: all",
]);
const UNIT_FAMILIES = [
  [/^[dsl]v/, "viewport_percentage_units_dynamic"],
  [/^cq/, "container_query_length_units"],
];

const unitNamed = (unit) => types.length[UNIT_FAMILIES.find(([start]) => start.test(unit))?.[1] ?? unit];

// The name and the feature that each type of node stands for.
const FEATURES = {
  Atrule: ({ name }) => [`@${name}`, atRules[name]],
  Declaration: ({ property }) => [property, properties[property]],
  Dimension: ({ unit }) => [unit, unitNamed(unit)],
  Feature: ({ name }) => [name, atRules.media[name]],
  FeatureRange: () => ["a range in a query", atRules.media.range_syntax],
  Function: ({ name }) => [`${name}()`, types.color[name] ?? types[name]],
  Identifier: ({ name }, { property }) => [`${property}: ${name}`, properties[property]?.[name]],
  Nth: ({ selector }) => [":nth-child(of)", selector && selectors["nth-child"].of_syntax],
  Operator: ({ value }, { property }) => ["alternative text", value === "/" && properties[property]?.alt_text],
  PseudoClassSelector: ({ name }) => [`:${name}`, selectors[name]],
  PseudoElementSelector: ({ name }) => [`::${name}`, selectors[name]],
};

function create(context) {
  const { sourceCode } = context;
  const conditions = new Map(); // the features that each @supports tests for

  // A value with a variable is never dropped in favour of an earlier one.
  function hasFallback(declaration, siblings) {
    const earlier = siblings.slice(0, siblings.indexOf(declaration));
    const isParsedEarly = !sourceCode.getText(declaration).includes("--");
    return isParsedEarly && earlier.some(({ property }) => property === declaration.property);
  }

  function judge(node, describe) {
    const path = [...sourceCode.getAncestors(node), node];
    const declaration = path.findLast(({ type }) => type === "Declaration");
    const [name, feature] = describe(node, declaration ?? {});
    if (!feature?.__compat) return;
    const guards = path.filter(({ type, name }) => type === "Atrule" && name === "supports");
    const guard = guards.find(({ prelude }) => path.includes(prelude));
    if (guard) {
      const isRequired = !/(^|\s)(not|or)\s/.test(sourceCode.getText(guard.prelude));
      if (isRequired) conditions.set(guard, [...(conditions.get(guard) ?? []), feature]);
      return;
    }
    if (REFINEMENTS.has(name) || REFINEMENTS.has(declaration?.property)) return;
    const siblings = (declaration && sourceCode.getParent(declaration).children) ?? [];
    const hasTwin = siblings.some(({ property }) => property === `-webkit-${declaration.property}`);
    const tested = guards.flatMap((each) => conditions.get(each) ?? []);
    const message = complaint(name, feature, { tested, prefixes: hasTwin ? ["-webkit-"] : [] });
    if (message && !(declaration && hasFallback(declaration, siblings))) context.report({ loc: node.loc, message });
  }

  return {
    ...Object.fromEntries(Object.entries(FEATURES).map(([type, describe]) => [type, (node) => judge(node, describe)])),
    "Rule > Block > :matches(Rule, Atrule, Raw)": (node) => judge(node, () => ["nesting", selectors.nesting]),
    // The value of a variable is not parsed.
    "Declaration Raw"(node) {
      for (const [, name, unit] of node.value.matchAll(/([a-z-]+)\(|\b\d+([a-z]+)\b/g)) {
        judge(node, () => (name ? FEATURES.Function({ name }) : FEATURES.Dimension({ unit })));
      }
    },
  };
}

module.exports = { create };
