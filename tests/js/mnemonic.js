// Converts with ssb-keys-mnemonic, one line at a time. An empty line makes a key and answers with its
// id and words; a line of words answers with their keys, or null. First argument: the node_modules.
'use strict'

const fs = require('fs')
const path = require('path')
const load = (name) => require(path.resolve(process.argv[2], name))

const { generate } = load('ssb-keys')
const { keysToWords, wordsToKeys } = load('ssb-keys-mnemonic')

function answer(line) {
  if (line === '') {
    const keys = generate()
    return { id: keys.id, words: keysToWords(keys) }
  }
  try {
    return wordsToKeys(line)
  } catch {
    return null
  }
}

for (const line of fs.readFileSync(0, 'utf8').split('\n').slice(0, -1)) {
  console.log(JSON.stringify(answer(line)))
}
