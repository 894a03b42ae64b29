import assert from 'node:assert/strict'
import { test } from 'node:test'
import { decodeHeaderName, encodeHeaderName, headerNameBytes } from '#protocol/records/header-name.js'

test('any bytes survive as a header name', () => {
  for (const hex of ['', '61ff', 'c3a4fe', 'edb280', 'f09f92', 'efbfbd80']) {
    const name = decodeHeaderName(Buffer.from(hex, 'hex'))
    assert.equal(encodeHeaderName(name).toString('hex'), hex)
    assert.equal(headerNameBytes(name), hex.length / 2)
  }
})

test('a valid name is plain UTF-8, even if half of a character looks like an escape', () => {
  for (const name of ['trace-id', 'ä', '\ufffd', '\ud83d\udc80']) {
    assert.equal(decodeHeaderName(Buffer.from(name)), name)
    assert.deepEqual(encodeHeaderName(name), Buffer.from(name))
  }
})
