"use strict"

// Answers, for each line of JSON on standard input, how scuttle-poll counts its messages: a poll,
// then the messages about it. First argument: the node_modules to use.

const path = require("path")

function summarize ({ title, results, resolution }) {
  const voters = results.map((result) => Object.keys(result.voters).sort())
  return { title, voters, outcome: resolution ? [resolution.choices, resolution.body] : null }
}

function main () {
  const load = (name) => require(path.resolve(process.argv[2], name))
  const pull = load("pull-stream")
  const get = load("scuttle-poll/poll/async/get")
  for (const line of require("fs").readFileSync(0, "utf8").split("\n").slice(0, -1)) {
    const [poll, ...thread] = JSON.parse(line)
    const server = {
      get: (key, done) => done(null, poll.value),
      backlinks: { read: () => pull.values(thread) }
    }
    get(server)(poll.key, (error, counted) => {
      if (error) throw error
      console.log(JSON.stringify(summarize(counted)))
    })
  }
}

if (require.main === module) main()

module.exports = { summarize }
