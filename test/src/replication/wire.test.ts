import assert from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { test } from 'node:test'
import { writeText, writeUuid } from '#src/replication/wire.js'

test('a topic id is written as its 16 bytes, and nothing around it changes', () => {
  for (let seed = 0; seed < 200; seed++) {
    const id = createHash('sha256').update(String(seed)).digest().subarray(0, 16)
    const target = Buffer.alloc(18, 7)
    assert.equal(writeUuid(target, 1, id.toString('base64url')), 17)
    assert.deepEqual([...target], [7, ...id, 7])
  }
})

test('short, long and non-ASCII text is written as UTF-8 after its length', () => {
  for (const text of ['', 'orders', 'x'.repeat(65), '\u007f', '\u0080', 'größe']) {
    const target = Buffer.alloc(100)
    const end = writeText(target, 0, text, false)
    assert.deepEqual([target.readInt16BE(0), target.toString('utf8', 2, end)], [Buffer.byteLength(text), text])
  }
})
