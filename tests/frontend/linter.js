// Runs ESLint's recommended rules and Prettier on scripts and styles. NODE_PATH names the packages.
// Reads [{ name, kind, text }] from standard input, and prints [{ name, messages, tooNew, formatted }].
// `tooNew` is what the oldest supported browsers lack; templates are checked only for that.

const { json } = require("node:stream/consumers");
const css = require("@eslint/css").default;
const js = require("@eslint/js");
const { Linter } = require("eslint");
const globals = require("globals");
const prettier = require("prettier");
const { templateComplaints } = require("./floor_templates.js");

const PRINT_WIDTH = 120;
const ECMA_VERSION = 2022;

const floor = { rules: { scripts: require("./floor_scripts.js"), styles: require("./floor_styles.js") } };
const script = (sourceType, names) => ({
  plugins: { floor },
  languageOptions: { ecmaVersion: ECMA_VERSION, sourceType, globals: names },
  rules: { ...js.configs.recommended.rules, "floor/scripts": "error" },
});

const CONFIGS = {
  module: script("module", globals.browser),
  classic: script("script", globals.browser),
  worker: script("script", { ...globals.worker, ...globals.serviceworker }),
  style: {
    files: ["**/*.css"],
    plugins: { css, floor },
    language: "css/css",
    rules: {
      ...css.configs.recommended.rules,
      "css/no-invalid-properties": ["error", { allowUnknownVariables: true }], // they are in tokens.css
      "css/use-baseline": "off", // it knows years, not versions
      "floor/styles": "error",
    },
  },
};

const linter = new Linter();
const isTooNew = ({ ruleId }) => ruleId?.startsWith("floor/");
const describe = ({ line, message, ruleId }) => ({ line, text: `${message} (${ruleId ?? "ESLint"})` });

async function examine({ name, kind, text }) {
  if (kind === "template") return { name, messages: [], tooNew: [...templateComplaints(text)], formatted: text };
  const filepath = kind === "style" ? "file.css" : "file.js";
  const found = linter.verify(text, CONFIGS[kind], filepath);
  const messages = found.filter((each) => !isTooNew(each)).map(describe);
  const tooNew = found.filter(isTooNew).map(describe);
  // ESLint has reported what does not parse.
  const formatted = await prettier.format(text, { filepath, printWidth: PRINT_WIDTH }).catch(() => null);
  return { name, messages, tooNew, formatted };
}

json(process.stdin)
  .then((sources) => Promise.all(sources.map(examine)))
  .then((results) => console.log(JSON.stringify(results)));
