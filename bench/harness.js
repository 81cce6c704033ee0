"use strict"

// Shared by the ssb-db2 benchmarks: start a peer with plugins, import a file of messages, and time
// a query. It follows the documentation of ssb-db2.

const fs = require("fs")
const zlib = require("zlib")
const { readLines } = require("../tests/js/lines")

const BATCH = 1000

// Start a peer in the folder asked.path, with a new key or that of the secret file.
function open (asked, ...plugins) {
  const ssbKeys = require("ssb-keys")
  const stack = require("secret-stack")({ caps: require("ssb-caps") })
  for (const plugin of ["ssb-db2/core", "ssb-classic", "ssb-box", ...plugins]) stack.use(require(plugin))
  const keys = asked.secret ? ssbKeys.loadSync(asked.secret) : ssbKeys.generate()
  return stack.call(null, { path: asked.path, keys })
}

async function load (ssb, lines) {
  const file = fs.createReadStream(lines)
  const input = lines.endsWith(".gz") ? file.pipe(zlib.createGunzip()) : file
  const add = (batch) => new Promise((resolve, reject) => {
    ssb.db.addOOOBatch(batch, (error) => (error ? reject(error) : resolve()))
  })
  let batch = []
  for await (const line of readLines(input)) {
    batch.push(JSON.parse(line).value)
    if (batch.length === BATCH) {
      await add(batch)
      batch = []
    }
  }
  if (batch.length) await add(batch)
  await new Promise((resolve) => ssb.db.getLog().onDrain(resolve))
}

// The milliseconds of each run of a question, the CPU time of one, and what was found.
async function ask (question, runs) {
  const taken = []
  let found = 0
  const before = process.cpuUsage()
  for (let run = 0; run < runs; run++) {
    const start = process.hrtime.bigint()
    found = await question()
    taken.push(Number(process.hrtime.bigint() - start) / 1e6)
  }
  const used = process.cpuUsage(before)
  return { found, taken, cpu_ms: (used.user + used.system) / 1e3 / runs }
}

// Run a benchmark, print its result as one JSON object, and exit.
function report (main) {
  console.log = console.info = console.error
  main().then(
    (told) => process.stdout.write(JSON.stringify(told) + "\n", () => process.exit(0)),
    (error) => {
      console.error(error)
      process.exit(1)
    }
  )
}

module.exports = { open, load, ask, report }
