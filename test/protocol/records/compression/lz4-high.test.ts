import assert from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { test } from 'node:test'
import { decompressFrameSync } from 'lz4-napi'
import { compress, decompress } from '#protocol/records/compression/compression.js'
import { SeededRandom } from '../../../support/random.js'

/** Words of a small vocabulary, some far more frequent than others, as in logs and documents. */
function text(bytes: number): Buffer {
  const random = new SeededRandom(4)
  const words = Array.from({ length: 3000 }, () => random.uuid().slice(0, 2 + random.below(9)))
  let written = ''
  while (written.length < bytes) written += `${words[Math.floor(random.next() ** 3 * words.length)]} `
  return Buffer.from(written.slice(0, bytes))
}

/** What Kafka 4.4 makes of `text(600_000)` (bytes of its frame), and the hash of ours, which its reader has read. */
const golden = [
  { level: 9, kafkaBytes: 352_727, sha256: 'ba6d7abfd64c0b70' },
  { level: 1, kafkaBytes: 335_451, sha256: 'a069d133acc0ba54' },
  { level: 2, kafkaBytes: 335_451, sha256: 'a069d133acc0ba54' },
  { level: 3, kafkaBytes: 326_741, sha256: 'b0f3bdc13e71ab7b' },
  { level: 6, kafkaBytes: 323_992, sha256: '0e54804807ddfa5c' },
  { level: 10, kafkaBytes: 323_653, sha256: 'e65e559ad11a5c96' },
  { level: 12, kafkaBytes: 323_354, sha256: 'df4ee2f567fa2d0f' },
  { level: 17, kafkaBytes: 323_354, sha256: 'df4ee2f567fa2d0f' },
]

test('LZ4 levels compress about as well as in Kafka, into frames that Kafka can read', () => {
  const plain = text(600_000)
  for (const { level, kafkaBytes, sha256 } of golden) {
    const frame = compress('lz4', plain, level)
    assert.ok(decompress('lz4', frame, plain.length).equals(plain), `level ${level}`)
    assert.ok(decompressFrameSync(frame).equals(plain), `level ${level} by another reader`)
    assert.ok(frame.length < kafkaBytes * 1.02, `level ${level}: ${frame.length} bytes, Kafka has ${kafkaBytes}`)
    assert.equal(createHash('sha256').update(frame).digest('hex').slice(0, 16), sha256, `level ${level}`)
  }
})

test('levels of gzip and zstd compress about as well as in Kafka', async () => {
  const plain = text(600_000)
  const sizes = { gzip: { 1: 278_425, 6: 251_407, 9: 250_735 }, zstd: { 1: 253_191, 3: 210_199, 9: 207_318 } }
  for (const type of ['gzip', 'zstd'] as const) {
    for (const [level, kafkaBytes] of Object.entries(sizes[type])) {
      const { length } = compress(type, plain, Number(level))
      assert.ok(Math.abs(length / kafkaBytes - 1) < 0.06, `${type} ${level}: ${length} bytes, Kafka has ${kafkaBytes}`)
    }
  }
})

test('data without matches or of one byte takes no more than its size, at any level', () => {
  const noise = new SeededRandom(5).bytes(200_000)
  for (const level of [1, 6, 12]) {
    assert.ok(compress('lz4', noise, level).length <= noise.length + 32)
    const zeros = Buffer.alloc(200_000)
    const frame = compress('lz4', zeros, level)
    assert.ok(frame.length < 1000)
    assert.ok(decompressFrameSync(frame).equals(zeros))
    for (let length = 0; length < 40; length++) {
      const short = Buffer.alloc(length, 'abc')
      assert.ok(decompressFrameSync(compress('lz4', short, level)).equals(short), `${length} bytes`)
    }
  }
})
