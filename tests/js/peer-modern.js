"use strict"

// A peer of the present JavaScript stack: secret-stack 6, ssb-db2, ssb-ebt, ssb-conn. {"blobs": false}
// leaves ssb-blobs out, as rooms and bots do. {"groups": true} adds private groups: ssb-tribes.
// {"invites": true} adds the clients of rooms and invites that Manyverse has.

const pull = require("pull-stream")
const SecretStack = require("secret-stack")
const { Clock, call, commonMethods, configure, readValues, serve, settings } = require("./control")

const BATCH_MESSAGES = 500

const config = configure()
if (settings.groups) config.box2 = { legacyMode: true }
const stack = SecretStack({ caps: config.caps })
  .use(require("ssb-db2/core"))
  .use(require("ssb-classic"))
  .use(require("ssb-box"))
if (settings.groups) stack.use(require("ssb-box2"))
stack
  .use(require("ssb-db2/compat/publish"))
  .use(require("ssb-db2/compat/post"))
  .use(require("ssb-db2/compat/db"))
  .use(require("ssb-db2/compat/ebt"))
  .use(require("ssb-db2/compat/history-stream"))
  .use(require("ssb-db2/compat/log-stream"))
  .use(require("ssb-db2/compat/feedstate"))
  .use(require("ssb-about-self"))
  .use(require("ssb-db2/full-mentions"))
  .use(require("ssb-friends"))
  .use(require("ssb-ebt"))
  .use(require("ssb-replication-scheduler"))
  .use(require("ssb-conn"))
if (settings.host) stack.use(require("ssb-lan"))
if (settings.blobs !== false) stack.use(require("ssb-blobs"))
if (settings.groups) stack.use(require("ssb-tribes"))
if (settings.invites) {
  config.connections.incoming.tunnel = [{ scope: "public", transform: "shs" }]
  config.connections.outgoing.tunnel = [{ transform: "shs" }]
  for (const name of ["room", "invite", "http-invite", "http-auth"]) {
    stack.use(require(`ssb-${name}-client`))
  }
}
const ssb = stack(config)

const clock = new Clock()
const discovered = []
if (settings.host) {
  pull(ssb.lan.discoveredPeers(), pull.drain((peer) => discovered.push(peer)))
  ssb.lan.start()
}

function publish (content) {
  return call(ssb.db, "create", { content, keys: config.keys })
}

// Messages of a file, each feed in batches, in the order of the file.
async function load (file) {
  const values = readValues(file)
  for (let start = 0; start < values.length; start += BATCH_MESSAGES) {
    const pending = new Map()
    for (const value of values.slice(start, start + BATCH_MESSAGES)) {
      if (!pending.has(value.author)) pending.set(value.author, [])
      pending.get(value.author).push(value)
    }
    for (const batch of pending.values()) await call(ssb.db, "addBatch", batch)
  }
  await new Promise((resolve) => ssb.db.onDrain(resolve))
  return values.length
}

// ssb-db2 collects received messages for up to two periods of 250 ms before it validates them.
// Timers fire in order, so this one follows the last batch on any machine.
async function storeReceived () {
  await new Promise((resolve) => setTimeout(resolve, 3 * 250))
  await new Promise((resolve) => ssb.db.onDrain(resolve))
}

// Groups, by their ids. Members are told by their feeds.
const groupMethods = settings.groups && {
  groups: () => call(ssb.tribes, "list"),
  createGroup: async () => (await call(ssb.tribes, "create", {})).groupId,
  invite: async (group, feeds, text) => (await call(ssb.tribes, "invite", group, feeds, { text })).key,
  leave: (group) => call(ssb.tribes, "excludeMembers", group, [ssb.id]).then(() => group),
  members: (group) => call(ssb.tribes, "listAuthors", group),
  publishTo: async (group, content) => (
    await call(ssb.tribes, "publish", { ...content, recps: [group] })
  ).key,
  // The content of a message as its owner sees it; private text if it cannot be opened.
  open: async (key) => (await call(ssb.db, "getMsg", key)).value.content
}

// Ask each question of a module once, as bench/questions.js has them: many an index is made then.
async function askAll (file, about) {
  const { ask, questions } = require(file)
  for (const question of Object.values(questions(about))) await ask(ssb, question)
}

ssb.getVectorClock((error, feeds) => {
  if (error) throw error
  Object.assign(clock.feeds, feeds)
  ssb.db.onMsgAdded(({ kvt }) => clock.added(kvt.value.author, kvt.value.sequence))
  serve(ssb, {
    ...commonMethods(ssb, clock, publish),
    load,
    storeReceived,
    askAll,
    ...groupMethods,
    consumeAlias: async (link) => (await call(ssb.roomClient, "consumeAliasUri", link)).id,
    discovered: () => discovered,
    remember: (address) => { ssb.conn.remember(address, { key: `@${address.split("~shs:")[1]}.ed25519`, autoconnect: false }) },
    savedPeers: () => [...ssb.conn.dbPeers()],
    connect: async (address) => (await call(ssb.conn, "connect", address, {})).id
  })
})
