// Prints what at least one of the oldest supported browsers lacks, for tests/browser/old_browser.py.

const { data, lacking } = require("./floor.js");

const missingIn = (features) => Object.keys(features).filter((name) => lacking(features[name]).length);
const types = { ...data.api, ...data.javascript.builtins };

const missing = {
  globals: [...missingIn(types), ...missingIn(data.api.Window)],
  members: Object.entries(types)
    .filter(([, type]) => !lacking(type).length)
    .flatMap(([name, type]) => missingIn(type).map((member) => [name, member.replace(/_static$/, "")])),
  properties: missingIn(data.css.properties),
  selectors: missingIn(data.css.selectors),
  functions: missingIn({ ...data.css.types, ...data.css.types.color }),
};
console.log(JSON.stringify(missing));
