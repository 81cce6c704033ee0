"use strict"

// Loaded before a legacy peer of tests/js: adds ssb-backlinks and the methods of scuttle-poll, both
// from the folder that POLL_MODULES names.

const path = require("path")
const createServer = require("ssb-server")
const control = require("../js/control")
const { summarize } = require("../js/polls")

const { call, serve } = control
const load = (name) => require(path.join(process.env.POLL_MODULES, name))

createServer.use(load("ssb-backlinks"))
control.serve = (ssb, methods) => {
  const { poll, position } = load("scuttle-poll")(ssb)
  const get = (key) => call(poll.async, "get", key)
  serve(ssb, {
    ...methods,
    ask: async (kind, options) => (await call(poll.async, `publish${kind}`, options)).key,
    answer: async (kind, key, options) =>
      call(position.async, `publish${kind}`, { ...options, poll: await get(key) }),
    resolve: async (key, options) =>
      call(poll.async, "publishResolution", { ...options, poll: await get(key) }),
    poll: async (key) => summarize(await get(key))
  })
}
