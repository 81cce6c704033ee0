// Makes axe measure a contrast once for all texts with the same paint: colours, size and ground.
// `known` are the paints that passed on earlier pages, one a line. Only a measured pass counts:
// a text that fails, is hidden or is covered says nothing about another one.
(known) => {
  const TEXT = ["color", "fontSize", "fontWeight", "textShadow",
    "webkitTextFillColor", "webkitTextStroke"];
  const GROUND = ["backgroundColor", "backgroundImage", "opacity", "mixBlendMode"];
  const TRANSPARENT = "rgba(0, 0, 0, 0),none,1,normal";
  const rule = axe.utils.getRule("color-contrast");
  const check = axe._audit.checks["color-contrast"];
  const [matches, measure, run] = [rule.matches, check.evaluate, axe.run];
  const passed = new Set(known.split("\n"));
  let grounds, paints;

  function groundOf(element) {
    if (!element) return "";
    if (!grounds.has(element)) {
      const style = getComputedStyle(element);
      const layer = GROUND.map((name) => style[name]).join();
      let ground = groundOf(element.parentElement);
      if (layer !== TRANSPARENT) ground += layer;
      // Out of the flow, it may lie over something else than its ancestors.
      if (["absolute", "fixed"].includes(style.position)) ground += `.${element.classList}`;
      grounds.set(element, ground);
    }
    return grounds.get(element);
  }

  function paintOf(element) {
    const style = getComputedStyle(element);
    return [groundOf(element), ...TEXT.map((name) => style[name])].join();
  }

  rule.matches = (element, ...rest) => {
    const hasText = element.matches("input, select, textarea") ||
      [...element.childNodes].some((node) => node instanceof Text && node.data.trim());
    if (!hasText) return false;
    const paint = paintOf(element);
    if (!passed.has(paint)) return matches(element, ...rest);
    paints.add(paint);
    return false;
  };

  check.evaluate = function (element, ...rest) {
    let found;
    const data = (given) => this.data(found = given);
    const result = measure.call({ ...this, data }, element, ...rest);
    if (result === true && found?.contrastRatio) paints.add(paintOf(element));
    return result;
  };

  // A link in a text passes by its style or by its colour. The colour is far slower to judge,
  // because axe first sorts all elements into a grid.
  const { "link-in-text-block": colour, "link-in-text-block-style": style } = axe._audit.checks;
  const hasOwnColour = colour.evaluate;
  colour.evaluate = function (...given) {
    return style.evaluate.apply(this, given) === true || hasOwnColour.apply(this, given);
  };

  axe.run = async (...given) => {
    [grounds, paints] = [new Map(), new Set()];
    const result = await run(...given);
    for (const paint of paints) passed.add(paint);
    return { ...result, paints: [...paints] };
  };
}
