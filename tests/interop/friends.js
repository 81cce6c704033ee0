"use strict"

// Loaded before a modern peer of tests/js: reports whether ssb-friends follows and blocks a feed.

const control = require("../js/control")

const { call, serve } = control

control.serve = (ssb, methods) => serve(ssb, {
  ...methods,
  relation: (dest) => Promise.all(
    ["isFollowing", "isBlocking"].map((name) => call(ssb.friends, name, { source: ssb.id, dest }))
  )
})
