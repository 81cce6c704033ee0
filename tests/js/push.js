// Decrypts a Web Push message from standard input with http_ece, as a browser would.
// Arguments: the node_modules, then the browser's private key and its secret, in hex.
'use strict'

const crypto = require('crypto')
const fs = require('fs')
const path = require('path')

const [modules, key, secret] = process.argv.slice(2)
const { decrypt } = require(path.resolve(modules, 'http_ece'))

const privateKey = crypto.createECDH('prime256v1')
privateKey.setPrivateKey(key, 'hex')
const authSecret = Buffer.from(secret, 'hex')
process.stdout.write(decrypt(fs.readFileSync(0), { version: 'aes128gcm', privateKey, authSecret }))
