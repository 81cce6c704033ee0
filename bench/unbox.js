"use strict"

// ssb-db2 goes through a log that is there for private messages, as a fresh process does that has no
// index yet. Reads its argument, one JSON object:
//   {"path", "lines"}  take a file of messages in, and end
//   {"path"}           throw the indexes away, open the log, and wait until it was gone through;
//                      answers one JSON object: what that took

const fs = require("fs")
const asking = require("./db2")

const asked = JSON.parse(process.argv[2])

const ended = (ssb) => new Promise((resolve) => ssb.close(true, resolve))

async function load () {
  const ssb = asking.open(asked)
  await asking.load(ssb, asked.lines)
  await ended(ssb)
  return {}
}

async function tryAll () {
  fs.rmSync(`${asked.path}/db2/indexes`, { recursive: true, force: true })
  const before = process.cpuUsage()
  const began = process.hrtime.bigint()
  const ssb = asking.open(asked)
  await new Promise((resolve) => ssb.db.onDrain("base", resolve))
  const seconds = Number(process.hrtime.bigint() - began) / 1e9
  const { user, system } = process.cpuUsage(before)
  await ended(ssb)
  return { seconds, cpu_s: (user + system) / 1e6 }
}

asking.tell(asked.lines ? load : tryAll)
