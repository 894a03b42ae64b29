import assert from 'node:assert/strict'
import { test } from 'node:test'
import { decodeText } from '#src/config/text-file.js'

const text = 'a\nZürich\n'

test('a file is UTF-8, with or without a byte-order mark', () => {
  for (const mark of ['', '\ufeff']) assert.equal(decodeText(Buffer.from(mark + text)), text)
  assert.equal(decodeText(Buffer.alloc(0)), '')
})

test('other bytes are refused with their place', () => {
  const files = {
    'line 2, byte 4': Buffer.from(text, 'latin1'),
    'line 3, byte 7': Buffer.concat([Buffer.from('\ufffd\n\na'), Buffer.of(0xff)]),
    'line 1, byte 1': Buffer.from(`\ufeff${text}`, 'utf16le'),
    'line 1, byte 2': Buffer.from('ab', 'utf16le'),
  }
  for (const [place, bytes] of Object.entries(files)) {
    assert.throws(() => decodeText(bytes), { message: `it is not UTF-8 text at ${place}; save it as UTF-8` })
  }
})
