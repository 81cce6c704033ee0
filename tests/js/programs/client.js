"use strict"

// ssb-client, configured by ~/.ssb. Makes one call for each line of standard input, and prints what
// came back: {value}, {items}, or either with {error}. A source is closed after `take` items.
// `then` lists calls that are made once it has given `after` items.

const { promisify } = require("util")
const pull = require("pull-stream")
const connect = require("ssb-client")
const { readLines } = require("../lines")

console.log = console.error

const CALL_MS_MAX = Number(process.env.LICHEN_CALL_S_MAX || 60) * 1000

const find = (root, name) => name.split(".").reduce((part, key) => part && part[key], root)
const describe = ({ name, message, stack }) => ({ name, message, stack })

function read (ssb, source, { take, after = 0, then = [] }, answer, done) {
  const items = answer.items = []
  let acting = Promise.resolve()
  const act = async () => {
    await promisify(ssb.whoami)()
    for (const [name, ...args] of then) await promisify(find(ssb, name))(...args)
  }
  const end = (error) => acting.then(() => done(error), done)
  const counted = () => {
    if (items.length === after) (acting = act()).catch(done)
    if (items.length === take) acting.then(() => { done(); sink.abort() }, done)
  }
  const sink = pull.drain((item) => {
    if (take && items.length === take) return
    items.push(Buffer.isBuffer(item) ? { bytes: item.toString("latin1") } : structuredClone(item))
    counted()
  }, (error) => {
    if (take === 0 || items.length < take) answer.ended = true
    end(error === true ? null : error)
  })
  counted()
  pull(source, sink)
}

function perform (ssb, manifest, asked) {
  return new Promise((resolve) => {
    const { name, args, send = [] } = asked
    const answer = {}
    const timer = setTimeout(() => resolve({ ...answer, failed: "no end in time" }), CALL_MS_MAX)
    const done = (error, value) => {
      clearTimeout(timer)
      resolve({ ...answer, ...(error ? { error: describe(error) } : { value }) })
    }
    const method = find(ssb, name)
    const kind = find(manifest, name)
    if (!kind) {
      answer.failed = "not in the manifest"
      done()
    } else if (kind === "source") {
      read(ssb, method(...args), asked, answer, done)
    } else if (kind === "duplex") {
      const stream = method(...args, () => {})
      stream.sink((end, give) => end ? give(end) : send.length && give(null, send.shift()))
      read(ssb, stream.source, asked, answer, done)
    } else if (kind === "sink") {
      const items = send.map((item) => typeof item === "string" ? Buffer.from(item) : item)
      pull(pull.values(items), method(...args, done))
    } else {
      method(...args, done)
    }
  })
}

async function main () {
  const ssb = await connect(null, { host: "127.0.0.1", remote: process.argv[2] })
  const manifest = await promisify(ssb.manifest)()
  for await (const line of readLines(process.stdin)) {
    const asked = JSON.parse(line)
    if (asked.name.startsWith("chess.")) require("./chess")(ssb, manifest)
    process.stdout.write(JSON.stringify(await perform(ssb, manifest, asked)) + "\n")
  }
  process.exit()
}

main()
