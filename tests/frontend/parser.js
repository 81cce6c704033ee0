// Parses scripts with V8 without running them, and resolves the imports of modules.
// Reads [{ name, url, kind, text }] from standard input, and prints [{ name, text }], the errors.

const { readFileSync } = require("node:fs");
const { posix } = require("node:path");
const { Script, SourceTextModule } = require("node:vm");

const scripts = JSON.parse(readFileSync(0, "utf8"));
const byUrl = new Map(scripts.map((script) => [script.url, script]));

const parse = ({ url, kind, text }) =>
  kind === "module" ? new SourceTextModule(text, { identifier: url }) : new Script(text);

// A failed link spoils the modules in it, so each script gets its own copies.
function link(module) {
  const loaded = new Map([[module.identifier, module]]);
  return module.link((specifier, { identifier }) => {
    const url = posix.resolve(posix.dirname(identifier), specifier);
    if (!/^\.{0,2}\//.test(specifier) || !byUrl.has(url)) throw new Error(`cannot find "${specifier}"`);
    if (!loaded.has(url)) loaded.set(url, parse({ ...byUrl.get(url), kind: "module" }));
    return loaded.get(url);
  });
}

async function errorsOf(step) {
  const errors = [];
  for (const script of scripts) {
    try {
      await step(script);
    } catch (error) {
      errors.push({ name: script.name, text: error.message });
    }
  }
  return errors;
}

// Imports are resolved only if all scripts parse, so that a syntax error is reported once.
async function main() {
  const errors = await errorsOf(parse);
  return errors.length ? errors : errorsOf((script) => script.kind === "module" && link(parse(script)));
}

main().then((errors) => console.log(JSON.stringify(errors)));
