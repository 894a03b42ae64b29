import assert from 'node:assert/strict'
import { test } from 'node:test'
import { DELETION_NOTES_BYTES, readDeletionNotes, writeDeletionNotes } from '#protocol/ottla/deletion-notes-tag.js'
import { Reader } from '#protocol/reader.js'

const NOTES = { deletedBelow: 2 ** 40, purgedBelow: 2, cleanedBelow: 3, gapsEnd: 4, thinnedBelow: 5 }
const VALUE = '00000100000000000000000000000002000000000000000300000000000000040000000000000005'

test('the notes keep their bytes, and a reader skips the fields of a later version', () => {
  const buffer = Buffer.alloc(DELETION_NOTES_BYTES)
  assert.equal(writeDeletionNotes(buffer, 0, NOTES), DELETION_NOTES_BYTES)
  assert.equal(buffer.toString('hex'), `b0ea0128${VALUE}`)
  const reader = new Reader(Buffer.from(`${VALUE}000000`, 'hex'))
  assert.deepEqual(readDeletionNotes(reader, 43), NOTES)
  reader.finish()
})

test('short notes are refused, so that the bytes after them are not read as an offset', () => {
  const reader = new Reader(Buffer.from(VALUE, 'hex'))
  assert.throws(() => readDeletionNotes(reader, 32), { name: 'ProtocolError', message: /too old for a rolling/ })
})
