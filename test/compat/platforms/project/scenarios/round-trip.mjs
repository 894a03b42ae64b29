// The broker decompresses and compresses each codec, and carries records that are larger than its buffers.

import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { createRequire } from 'node:module'
import { constants, gzipSync, zstdCompressSync } from 'node:zlib'
import { startBroker } from 'ottla'
import { clientOf, read, readMessages, write } from '../client.mjs'
import { closedAtEnd, patiently, scenario } from '../scenario.mjs'

const require = createRequire(import.meta.url)
const { CompressionCodecs, CompressionTypes } = require('kafkajs')
const lz4 = require('lz4js')
const zstd = require('@bokuweb/zstd-wasm')

const codecOf = library => () => ({
  compress: async encoder => Buffer.from(library.compress(encoder.buffer)),
  decompress: async bytes => Buffer.from(library.decompress(bytes)),
})

/** Kafka accepts only frames with independent blocks. These frames have one block, so only their header must change. */
function compressLz4(bytes) {
  const frame = Buffer.from(lz4.compress(bytes))
  frame.write('607073', 4, 'hex')
  return frame
}

/** Makes the last block of a gzip member invalid, but leaves its content and trailer correct. */
function withUnknownBlockType(bytes) {
  const blocks = gzipSync(bytes, { finishFlush: constants.Z_SYNC_FLUSH })
  return Buffer.concat([blocks, Buffer.from([7]), gzipSync(bytes).subarray(-8)])
}

/** Makes the content checksum of a zstd frame wrong. Only the decoder can notice that. */
function withWrongChecksum(bytes) {
  const frame = zstdCompressSync(bytes, { params: { [constants.ZSTD_c_checksumFlag]: 1 } })
  frame[frame.length - 1] ^= 1
  return frame
}

await zstd.init()
CompressionCodecs[CompressionTypes.Snappy] = require('kafkajs-snappy')
CompressionCodecs[CompressionTypes.LZ4] = codecOf({ compress: compressLz4, decompress: lz4.decompress })
CompressionCodecs[CompressionTypes.ZSTD] = codecOf(zstd)

const CODECS = ['uncompressed', 'gzip', 'snappy', 'lz4', 'zstd']

await scenario(async () => {
  assert.equal(require('ottla').startBroker, startBroker)
  const kafka = await closedAtEnd(startBroker({ topics: ['large'] }))
  const client = clientOf(kafka)
  for (const [compression, codec] of CODECS.entries()) {
    // The topic has another codec than the producer, so the broker must convert the batch.
    await kafka.createTopics({ [codec]: { config: { 'compression.type': CODECS.at(compression - 1) } } })
    const values = Array.from({ length: 200 }, (_, index) => `${codec} ${index} ${'Grüße '.repeat(20)}`)
    await write(client, codec, values, { compression })
    assert.deepEqual(await read(client, codec, values.length), values)
    const stored = await kafka.records(codec, patiently)
    assert.deepEqual(
      stored.map(({ value }) => value),
      values,
    )
  }

  // The broker decompresses in pieces if a batch is too large for memory, and to find the cause of damage.
  // It also converts the gzip batch to zstd in pieces.
  await kafka.createTopics({ pieces: { config: { 'compression.type': 'zstd' } } })
  const writeHuge = () => write(client, 'pieces', ['x'.repeat(20_000_000)], { compression: CompressionTypes.GZIP })
  await writeHuge()
  CompressionCodecs[CompressionTypes.GZIP] = codecOf({ compress: withUnknownBlockType })
  await assert.rejects(writeHuge, { type: 'UNKNOWN' })

  // Runtimes differ in how their zstd decoders report an error.
  const writeZstd = bytes => write(client, 'pieces', ['x'.repeat(bytes)], { compression: CompressionTypes.ZSTD })
  await writeZstd(20_000_000)
  CompressionCodecs[CompressionTypes.ZSTD] = codecOf({ compress: withWrongChecksum })
  for (const bytes of [1000, 20_000_000]) await assert.rejects(writeZstd(bytes), { type: 'UNKNOWN' })

  const large = Array.from({ length: 8 }, () => randomBytes(900_000))
  for (const value of large) await write(client, 'large', [{ key: 'key', value, headers: { from: 'Prague' } }])
  for (const [index, { key, value, headers }] of (await readMessages(client, 'large', large.length)).entries()) {
    assert.deepEqual([String(key), String(headers.from), value.equals(large[index])], ['key', 'Prague', true])
  }
})
