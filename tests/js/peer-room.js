"use strict"

// ssb-room, a room of version 1, without its web page, which would listen on every interface.

const SecretStack = require("secret-stack")
const { configure, serve } = require("./control")

const config = configure()
const ssb = SecretStack({ caps: config.caps })
  .use(require("ssb-conn"))
  .use(require("ssb-room/invite"))
  .use(require("ssb-room/tunnel/server"))(config)

ssb.once("multiserver:listening", () => serve(ssb, {}))
