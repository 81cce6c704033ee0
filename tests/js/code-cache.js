"use strict"

// Preloaded by the tests, never by benchmarks. A peer loads hundreds of modules, and spends
// half of its start on finding and compiling them. The first process of a kind saves both results
// in the folder TESTS_REUSED, which lasts for one run of the tests, and later ones reuse them.

const crypto = require("crypto")
const fs = require("fs")
const Module = require("module")
const path = require("path")
const v8 = require("v8")
const vm = require("vm")

const kind = crypto.hash("sha1", `${process.argv[1]} ${process.env.NODE_PATH}`)
const file = path.join(process.env.TESTS_REUSED, kind)
const isSaved = fs.existsSync(file)
const { paths, codes } = isSaved ? v8.deserialize(fs.readFileSync(file)) : { paths: {}, codes: {} }
const scripts = new Map()

const resolve = Module._resolveFilename
Module._resolveFilename = function (name, parent, isMain, options) {
  const find = () => resolve.call(this, name, parent, isMain, options)
  return options ? find() : (paths[`${parent?.path} ${name}`] ??= find())
}

Module._extensions[".js"] = (module, filename) => {
  const source = Module.wrap(fs.readFileSync(filename, "utf8").replace(/^#!.*/, ""))
  const script = new vm.Script(source, { filename, cachedData: codes[filename] })
  scripts.set(filename, script)
  const load = Object.assign((name) => module.require(name), {
    resolve: (name, options) => Module._resolveFilename(name, module, false, options),
    main: process.mainModule,
    cache: require.cache,
    extensions: require.extensions
  })
  script.runInThisContext().call(module.exports, module.exports, load, module, filename, module.path)
}

// After the main script, so that the functions which it has called are compiled too.
function save () {
  for (const [filename, script] of scripts) codes[filename] = script.createCachedData()
  fs.writeFileSync(`${file}.${process.pid}`, v8.serialize({ paths, codes }))
  fs.renameSync(`${file}.${process.pid}`, file)
}

if (!isSaved) setImmediate(save)

// A peer ends before optimised code repays its compilation. V8 rejects saved code once a flag has
// changed, so this comes last.
if (/peer-\w+\.js$/.test(process.argv[1])) setImmediate(() => v8.setFlagsFromString("--no-turbofan"))
