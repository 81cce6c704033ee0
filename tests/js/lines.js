"use strict"

// Reads a stream line by line. Only "\n" ends a line: Node's readline also ends one at U+2028 and
// U+2029, which JSON leaves unescaped in strings.

// Yield the lines of a stream of UTF-8, without their ends. The last line needs no end.
async function * readLines (stream) {
  let unfinished = ""
  for await (const text of stream.setEncoding("utf8")) {
    const lines = text.split("\n")
    lines[0] = unfinished + lines[0]
    unfinished = lines.pop()
    yield * lines
  }
  if (unfinished) yield unfinished
}

module.exports = { readLines }
