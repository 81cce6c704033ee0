"use strict"

// Loaded before a legacy peer: adds what git-ssb asks of its server.

require("ssb-server")
  .use(require("ssb-master"))
  .use(require(process.env.PRIVATE_PLUGIN))
