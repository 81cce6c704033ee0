"use strict"

// ssb-db2 scans an existing log for private messages, in a fresh process. The argument is JSON:
//   {"path", "lines"}  import a file of messages, and exit
//   {"path"}           delete the indexes, open the log, wait for the scan, and print its cost as
//                      one JSON object

const fs = require("fs")
const harness = require("./harness")

const asked = JSON.parse(process.argv[2])

const ended = (ssb) => new Promise((resolve) => ssb.close(true, resolve))

async function load () {
  const ssb = harness.open(asked)
  await harness.load(ssb, asked.lines)
  await ended(ssb)
  return {}
}

async function tryAll () {
  fs.rmSync(`${asked.path}/db2/indexes`, { recursive: true, force: true })
  const before = process.cpuUsage()
  const began = process.hrtime.bigint()
  const ssb = harness.open(asked)
  await new Promise((resolve) => ssb.db.onDrain("base", resolve))
  const seconds = Number(process.hrtime.bigint() - began) / 1e9
  const { user, system } = process.cpuUsage(before)
  await ended(ssb)
  return { seconds, cpu_s: (user + system) / 1e6 }
}

harness.report(asked.lines ? load : tryAll)
