// Runs ESLint's recommended rules and Prettier on scripts and styles. NODE_PATH names the packages.
// Reads [{ name, kind, text }] from standard input, and prints [{ name, messages, formatted }].

const { readFileSync } = require("node:fs");
const css = require("@eslint/css").default;
const js = require("@eslint/js");
const { Linter } = require("eslint");
const globals = require("globals");
const prettier = require("prettier");

const PRINT_WIDTH = 120;

const script = (sourceType, names) => ({ ...js.configs.recommended, languageOptions: { sourceType, globals: names } });

const CONFIGS = {
  module: script("module", globals.browser),
  classic: script("script", globals.browser),
  worker: script("script", { ...globals.worker, ...globals.serviceworker }),
  style: {
    files: ["**/*.css"],
    plugins: { css },
    language: "css/css",
    rules: {
      ...css.configs.recommended.rules,
      "css/no-invalid-properties": ["error", { allowUnknownVariables: true }], // they are in tokens.css
      "css/use-baseline": "off", // the pages rely on :has() and others that it counts as too new
    },
  },
};

const linter = new Linter();

async function examine({ name, kind, text }) {
  const filepath = kind === "style" ? "file.css" : "file.js";
  const messages = linter
    .verify(text, CONFIGS[kind], filepath)
    .map(({ line, message, ruleId }) => ({ line, text: `${message} (${ruleId ?? "ESLint"})` }));
  // ESLint has reported what does not parse.
  const formatted = await prettier.format(text, { filepath, printWidth: PRINT_WIDTH }).catch(() => null);
  return { name, messages, formatted };
}

Promise.all(JSON.parse(readFileSync(0, "utf8")).map(examine)).then((results) => console.log(JSON.stringify(results)));
