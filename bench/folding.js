"use strict"

// Builds the indexes of ssb-db2 from an existing log, in a fresh process. The argument is JSON:
//   {"path", "lines"}              import a file of messages, and exit
//   {"path", "questions", "words"} delete all indexes, open the log, run each query once, and search
//                                  for the words if there are any; print the cost and the size of
//                                  the indexes as one JSON object

const fs = require("fs")
const harness = require("./harness")
const { ask, questions } = require("./questions")

const asked = JSON.parse(process.argv[2])
const FOLDERS = ["indexes", "jit"].map((name) => `${asked.path}/db2/${name}`)

function size (folder) {
  return fs.readdirSync(folder, { withFileTypes: true }).reduce((sum, entry) => {
    const place = `${folder}/${entry.name}`
    return sum + (entry.isDirectory() ? size(place) : fs.statSync(place).size)
  }, 0)
}

async function load () {
  const ssb = harness.open(asked)
  await harness.load(ssb, asked.lines)
  await new Promise((resolve) => ssb.close(true, resolve))
  return {}
}

async function fold () {
  for (const folder of FOLDERS) fs.rmSync(folder, { recursive: true, force: true })
  const before = process.cpuUsage()
  const began = Date.now()
  const plugins = asked.words ? ["ssb-search2"] : []
  const ssb = harness.open(asked, "ssb-db2/full-mentions", ...plugins)
  await new Promise((resolve) => ssb.db.onDrain(resolve))
  let found = 0
  for (const question of Object.values(questions(asked.questions))) found += await ask(ssb, question)
  if (asked.words) found += await ask(ssb, [ssb.search2.operator(asked.words), 20])
  const used = process.cpuUsage(before)
  const seconds = (Date.now() - began) / 1000
  const memory_mib = process.resourceUsage().maxRSS / 1024
  await new Promise((resolve) => ssb.close(true, resolve))
  return {
    found,
    seconds,
    cpu_s: (used.user + used.system) / 1e6,
    memory_mib,
    bytes: FOLDERS.filter((folder) => fs.existsSync(folder)).reduce((sum, folder) => sum + size(folder), 0)
  }
}

harness.report(asked.lines ? load : fold)
