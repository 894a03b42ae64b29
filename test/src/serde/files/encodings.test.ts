import assert from 'node:assert/strict'
import { test } from 'node:test'
import { gzipSync } from 'node:zlib'
import { read } from './read.js'

const TEXT = '{"a":"5 €"}'
const UTF_16 = Buffer.from(`\ufeff${TEXT}`, 'utf16le')

test('a named encoding is decoded, in chunks of any size', async () => {
  const files = [
    ['utf-16le', UTF_16],
    ['utf-16le', UTF_16.subarray(2)],
    ['utf-16be', Buffer.from(UTF_16).swap16()],
    ['windows-1252', Buffer.from(TEXT.replace('€', '\x80'), 'latin1')],
  ] as const
  for (const [encoding, bytes] of files) {
    for (const chunks of [[bytes], [...bytes].map(byte => Buffer.of(byte))]) {
      assert.deepEqual((await read(chunks, { format: 'json', encoding })).values, [TEXT], encoding)
    }
  }
})

test('a byte-order mark of another encoding is refused with the flag that reads it', async () => {
  await assert.rejects(read([UTF_16], { format: 'lines' }), /use --encoding utf-16le$/)
  await assert.rejects(read([Buffer.from(UTF_16).swap16()], { format: 'csv', encoding: 'utf-16le' }), /utf-16be$/)
  await assert.rejects(read(`\ufeff${TEXT}`, { format: 'csv', encoding: 'windows-1252' }), /use --encoding utf-8$/)
})

test('a text format refuses archives, and UTF-16 without a byte-order mark', async () => {
  for (const bytes of [UTF_16.subarray(2), gzipSync(TEXT), Buffer.from('PK\x03\x04\x14\0')]) {
    for (const encoding of [undefined, 'windows-1252']) {
      await assert.rejects(read([bytes], { format: 'csv', encoding }), /not text.*Unpack.*--encoding utf-16le/)
    }
  }
})

test('bytes that the named encoding lacks are refused with their line', async () => {
  const input = [Buffer.from('a\n'), Buffer.from('b\n\x81\n', 'latin1')]
  await assert.rejects(read(input, { format: 'lines', encoding: 'shift_jis' }), /shift_jis in or after line 3/)
})

test('UTF-8, or the other byte order, is not read as UTF-16', async () => {
  for (const bytes of [Buffer.from('id;name\n1;ab\n\n'), Buffer.from('id;name\n1;ab\n', 'utf16le').swap16()]) {
    await assert.rejects(read([bytes], { format: 'csv', encoding: 'utf-16le' }), /does not seem to be utf-16le/)
  }
})

test('a Korean syllable that Node.js lacks is refused', async () => {
  const input = [Buffer.from('a\n\x8c\x63\nb\n', 'latin1')]
  await assert.rejects(read(input, { format: 'lines', encoding: 'euc-kr' }), /euc-kr in or after line 2/)
})

test('UTF-8 that is read as Windows-1252 gets one note', async () => {
  const chunks = [Buffer.from('café\n', 'latin1'), Buffer.from('a\nMüller\n'), Buffer.from('Müller\n')]
  const { notes } = await read(chunks, { format: 'lines', encoding: 'windows-1252' })
  assert.deepEqual(notes, ['line 3 seems to be in another encoding than windows-1252, so check its special characters'])
})
