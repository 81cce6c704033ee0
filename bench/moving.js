"use strict"

// Write JSON lines into the log of ssb-db or ssb-db2, with their own packages and in the order of
// the file: node moving.js FILE LOG. Indexes are left out, because no import reads them.

const fs = require("fs")

const [file, path] = process.argv.slice(2)
const records = fs.readFileSync(file, "utf8").split("\n").filter(Boolean).map((line) => JSON.parse(line))

function check (error) {
  if (error) throw error
}

if (path.endsWith(".bipf")) {
  const log = require("async-append-only-log")(path, { blockSize: 64 * 1024 })
  for (const record of records) log.append(require("bipf").allocAndEncode(record), check)
} else {
  const codec = { encode: JSON.stringify, decode: JSON.parse }
  require("flumelog-offset")(path, { blockSize: 16 * 1024, codec }).append(records, check)
}
