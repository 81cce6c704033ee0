// Boxes and opens with the packages of the JavaScript peers: one task on each line of standard input,
// one answer on each line of output, both JSON; bytes are base64. First argument: the node_modules
// to use. A task names what to do and, where that matters, the seed of the identity that does it.
'use strict'

const fs = require('fs')
const os = require('os')
const path = require('path')
const modules = path.resolve(process.argv[2])
const load = (name) => require(path.join(modules, name))

const keys = load('ssb-keys')
const pull = load('pull-stream')
const boxStream = load('pull-box-stream')
const Graph = load('@tangle/graph')
const validator = load('is-my-ssb-valid')
const makeGroupId = load('ssb-tribes2/lib/build-group-id')
const { directMessageKey } = load('ssb-private-group-keys')
const formats = { box: load('ssb-box/format'), box2: null }

const bytes = (text) => Buffer.from(text, 'base64')
const text = (buffer) => (buffer ? buffer.toString('base64') : null)
const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'lichen-boxes-'))
const identities = new Map()

// A peer's own box2 needs its folder and its keys, so each identity gets one.
const identityOf = async (seed) => {
  if (identities.has(seed)) return identities.get(seed)
  const identity = { keys: keys.generate('ed25519', bytes(seed)) }
  const box2 = load('ssb-box2/format')()
  const config = { path: path.join(folder, String(identities.size)), keys: identity.keys }
  await new Promise((resolve, reject) => box2.setup(config, (error) => error ? reject(error) : resolve()))
  identity.formats = { ...formats, box2 }
  identities.set(seed, identity)
  return identity
}

const throughStream = (stream, data) => new Promise((resolve) => {
  pull(pull.once(data), stream, pull.collect((error, parts) => resolve(error ? null : Buffer.concat(parts))))
})

const schemas = {
  'group/init': load('private-group-spec/group/initRoot/v1/schema.json'),
  'group/add-member': load('private-group-spec/group/add-member/v1/schema.json')
}
const sigils = schemas['group/add-member'].definitions
const excludeMember = load('private-group-spec/group/exclude-member/schema.json')
schemas['group/exclude-member'] = {
  ...excludeMember,
  definitions: {
    ...excludeMember.definitions,
    feedId: sigils.feedId,
    groupId: sigils.cloakedMessageId,
    messageId: sigils.messageId
  }
}

const tasks = {
  async box ({ seed, format, plain, recps, previous }) {
    const { keys, formats } = await identityOf(seed)
    return text(formats[format].encrypt(bytes(plain), { keys, recps, previous }))
  },
  async unbox ({ seed, format, data, author, previous }) {
    const { keys, formats } = await identityOf(seed)
    const plain = formats[format].decrypt(bytes(data), { keys, author, previous })
    return plain ? text(plain) : null
  },
  async join ({ seed, group, key, root }) {
    const { formats } = await identityOf(seed)
    await formats.box2.addGroupInfo(group, { key: bytes(key), root })
    return true
  },
  async own ({ seed, key }) {
    const { formats } = await identityOf(seed)
    formats.box2.setOwnDMKey(bytes(key))
    return true
  },
  async directKey ({ seed, other }) {
    return text(directMessageKey.easy((await identityOf(seed)).keys)(other).key)
  },
  async groupId ({ init, key }) {
    return makeGroupId({ groupInitMsg: init, secret: bytes(key) })
  },
  async validate ({ content }) {
    return validator(schemas[content.type])(content)
  },
  async tips ({ root, nodes }) {
    return new Graph([{ key: root, previous: null }, ...nodes]).tipNodeKeys
  },
  async boxBlob ({ data, key }) {
    return text(await throughStream(boxStream.createBoxStream(bytes(key), Buffer.alloc(24)), bytes(data)))
  },
  async unboxBlob ({ data, key }) {
    return text(await throughStream(boxStream.createUnboxStream(bytes(key), Buffer.alloc(24)), bytes(data)))
  }
}

const main = async () => {
  const lines = fs.readFileSync(0, 'utf8').split('\n').slice(0, -1)
  for (const line of lines) {
    const { task, ...details } = JSON.parse(line)
    process.stdout.write(JSON.stringify(await tasks[task](details)) + '\n')
  }
  for (const { formats } of identities.values()) {
    await new Promise((resolve) => formats.box2.teardown(resolve))
  }
}

main().finally(() => fs.rmSync(folder, { recursive: true, force: true }))
