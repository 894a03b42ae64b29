import assert from 'node:assert/strict'
import { Readable } from 'node:stream'
import { test } from 'node:test'
import { readAll, readLines } from '#src/cli/admin/records/input.js'
import { SeededRandom, testSeed } from '../../../../support/random.js'

async function linesOf(chunks: readonly Buffer[], bytesMax: number): Promise<string[]> {
  const all: string[] = []
  for await (const lines of readLines(Readable.from(chunks), bytesMax)) all.push(...lines.map(String))
  return all
}

test('lines do not depend on the encoding or on where chunks end', async () => {
  const random = new SeededRandom(testSeed())
  for (let round = 0; round < 300; round++) {
    const text = Array.from({ length: random.below(12) }, () => random.pick([...'aä😀\u0a0a\r\n', '\r\n'])).join('')
    const marked = (encoding: BufferEncoding) => Buffer.from(`\ufeff${text}`, encoding)
    const bytes = random.pick([Buffer.from(text), marked('utf8'), marked('utf16le'), marked('utf16le').swap16()])
    const chunks: Buffer[] = []
    for (let at = 0; at < bytes.length; at += chunks.at(-1)!.length)
      chunks.push(bytes.subarray(at, at + 1 + random.below(5)))
    const expected = text.split(/\r?\n/)
    if (expected.at(-1) === '') expected.pop()
    assert.deepEqual(await linesOf(chunks, 100), expected, `seed ${random.seed}`)
  }
})

test('lines and whole inputs have a limit', async () => {
  const chunks = [Buffer.from('abc'), Buffer.from('de\n')]
  assert.deepEqual(await linesOf(chunks, 5), ['abcde'])
  await assert.rejects(linesOf(chunks, 4), /a line is longer than 4 B/)
  await assert.rejects(readAll(Readable.from(chunks), 5), /larger than 5 B/)
})
