import assert from 'node:assert/strict'
import { test } from 'node:test'
import { plainBytes, plainContent, plainText } from '#src/serde/plain.js'
import type { PlainFormat } from '#src/serde/types.js'
import { PLAIN_FORMATS } from '#src/serde/types.js'
import { randomFor } from '../../support/random.js'

const hex = (digits: string) => Buffer.from(digits, 'hex')

test("numbers have the bytes of Kafka's serializers", () => {
  for (const [format, text, bytes] of [
    ['short', '-2', 'fffe'],
    ['integer', '2147483647', '7fffffff'],
    ['long', '25200129', '0000000001808601'],
    ['long', '-9223372036854775808', '8000000000000000'],
    ['long', '9007199254740993', '0020000000000001'],
    ['float', '0.1', '3dcccccd'],
    ['float', 'NaN', '7fc00000'],
    ['double', '-0', '8000000000000000'],
    ['double', '1e+21', '444b1ae4d6e2ef50'],
    ['double', '-Infinity', 'fff0000000000000'],
  ] as const) {
    assert.equal(plainBytes(text, format).toString('hex'), bytes)
    assert.deepEqual(plainContent(hex(bytes), format), { format, text, size: bytes.length / 2 })
  }
})

test('what does not fit a format is refused', () => {
  for (const [format, text, reason] of [
    ['short', '32768', /from -32768 to 32767/],
    ['integer', '1.5', /whole number/],
    ['long', '9223372036854775808', /whole number/],
    ['long', '', /whole number/],
    ['long', '0x10', /whole number/],
    ['float', '16777217', /would round/],
    ['double', '1e999', /too large/],
    ['double', '1,5', /expected a number/],
    ['uuid', '123e4567', /expected a UUID/],
    ['text', '\ud800', /surrogate/],
    ['json', '{', /invalid JSON/],
    ['bytes', 'abc', /pairs/],
    ['base64', 'a!', /Base64/],
  ] as const) {
    assert.throws(() => plainBytes(text, format), { name: 'FormatError', message: reason }, `${format} ${text}`)
  }
})

test('Base64 may have either alphabet, no padding, and unused bits that are not zero', () => {
  for (const text of ['+/8=', '-_8', '+/9=', ' +/\r\n8=']) assert.deepEqual(plainBytes(text, 'base64'), hex('fbff'))
  assert.throws(() => plainBytes('YWJjZ', 'base64'), /Base64/)
})

test('a UUID is written as Java writes it, so that its key finds the same partition', () => {
  const uuid = '123e4567-e89b-12d3-a456-426614174000'
  assert.equal(plainBytes(` ${uuid.toUpperCase()}`, 'uuid').toString(), uuid)
})

test('only whole numbers of ordinary size are guessed', () => {
  for (const [bytes, format, text] of [
    ['0000002a', 'integer', '42'],
    ['000000000000002a', 'long', '42'],
    ['ffffffffffffffd6', 'long', '-42'],
    ['3ff8000000000000', 'bytes', '3ff8000000000000'],
    ['6162636465666768', 'text', 'abcdefgh'],
    ['00002a', 'bytes', '00002a'],
  ]) {
    assert.deepEqual(plainContent(hex(bytes!), 'auto'), { format, text, size: bytes!.length / 2 })
  }
  assert.match(plainContent(hex('0000002a'), 'long').problem!, /8 bytes, not 4/)
})

test('JSON shows letters in place of their escapes, and keeps those of quotes and invisible characters', () => {
  const json = String.raw`["M\u00fcller \ud83d\ude00","\\u00fc \u0022\u005c\u000a\u202e\ud800"]`
  const shown = String.raw`["Müller 😀","\\u00fc \u0022\u005c\u000a\u202e\ud800"]`
  const { text } = plainContent(Buffer.from(json), 'auto')
  assert.equal(text, shown)
  assert.deepEqual(JSON.parse(text), JSON.parse(json))
  assert.equal(plainText(Buffer.from(json), 'auto'), shown)
  assert.equal(plainText(Buffer.from(json), 'text'), json)
})

test('what is shown without a problem gives the same bytes again', t => {
  const random = randomFor(t)
  const uuid = '123e4567-e89b-12d3-a456-426614174000'
  for (let round = 0; round < 5000; round++) {
    const bytes = random.bytes(random.pick([0, 2, 4, 4, 8, 8, 11]))
    if (bytes.length > 1 && random.below(2) === 0) bytes.fill(random.pick([0, 0x7f, 0xff]), 0, 2)
    const given = random.below(20) > 0 ? bytes : Buffer.from(random.pick([uuid, uuid.toUpperCase()]))
    const decoding = random.pick(['auto', ...PLAIN_FORMATS] as const)
    const { format, text, problem } = plainContent(given, decoding)
    if (format === 'text' && problem !== undefined && text.includes('\ufffd')) continue
    assert.deepEqual(plainBytes(text, format as PlainFormat), given, `SEED=${random.seed}, ${decoding}`)
  }
})
