"use strict"

// The functions of ssb-chess-data-access, in the form of a group of muxrpc methods.

const { SbotClassic } = require("ssb-chess-data-access")

const WITH_CALLBACK = /^(whoAmI|get|publish)/

module.exports = function (ssb, manifest) {
  const access = new SbotClassic(ssb)
  ssb.chess = {}
  manifest.chess = {}
  for (const name of Object.keys(SbotClassic.prototype)) {
    ssb.chess[name] = access[name].bind(access)
    manifest.chess[name] = WITH_CALLBACK.test(name) ? "async" : "source"
  }
}
