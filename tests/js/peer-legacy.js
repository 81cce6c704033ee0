"use strict"

// A peer of the former JavaScript stack: ssb-server 16 with its plug-ins. {"ebt": false} leaves
// ssb-ebt out, as peers of the first years were: they replicate with createHistoryStream only.
// {"blobs": false} leaves ssb-blobs out, as rooms and bots do. {"viewer": port} adds the web pages of
// ssb-viewer. {"invites": true} adds ssb-invite, which makes it a pub. {"ws": port} adds ssb-ws.

const ref = require("ssb-ref")
const createServer = require("ssb-server")
const { Clock, call, commonMethods, configure, readValues, serve, settings } = require("./control")

const config = configure()
createServer
  .use(require("ssb-private1"))
  .use(require("ssb-gossip"))
  .use(require("ssb-replicate"))
  .use(require("ssb-friends"))
  .use(require("ssb-ooo"))
if (settings.blobs !== false) createServer.use(require("ssb-blobs"))
if (settings.ebt !== false) createServer.use(require("ssb-ebt"))
if (settings.viewer) {
  config.viewer = { host: "127.0.0.1", port: settings.viewer }
  createServer.use(require("ssb-viewer"))
}
if (settings.invites) {
  config.allowPrivate = true
  createServer.use(require("ssb-invite"))
}
if (settings.ws) {
  const { incoming, outgoing } = config.connections
  incoming.ws = [{ ...incoming.net[0], port: settings.ws }]
  outgoing.ws = [{ transform: "shs" }]
  createServer.use(require("ssb-ws"))
}
const ssb = createServer(config)

// ssb-invite adds a pub by its multiserver address, from which ssb-gossip makes an entry without a
// host. Once that pub is connected, the scheduler throws on it, whichever program the pub is.
ssb.gossip.add.hook(function (add, args) {
  const entry = add.apply(this, args)
  if (entry && !entry.host) Object.assign(entry, ref.toLegacyAddress(entry.address))
  return entry
})

const clock = new Clock()

async function load (file) {
  const values = readValues(file)
  await Promise.all(values.map((value) => call(ssb, "add", value)))
  return values.length
}

ssb.getVectorClock((error, feeds) => {
  if (error) throw error
  Object.assign(clock.feeds, feeds)
  ssb.post(({ value }) => clock.added(value.author, value.sequence))
  serve(ssb, {
    ...commonMethods(ssb, clock, (content) => call(ssb, "publish", content)),
    load,
    connect: async (address) => (await call(ssb, "connect", address)).id
  })
})
