/**
 * node dist/test/bench/micro/packages.js FOLDER
 * Compares our checksum and codecs with npm packages, for docs/internals/dependencies.md. Prepare the folder with:
 *
 *   npm install --prefix FOLDER crc-32 lz4 snappy
 *   java -cp "$(test/compat/oracle/kafka classpath)" test/bench/EventBatches.java FOLDER {none,lz4,snappy}-{1,60,1000}
 */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { resolve } from 'node:path'
import { BATCH_HEADER_BYTES } from '#protocol/records/batch.js'
import { crc32c } from '#protocol/records/checksum/crc32c.js'
import { type CompressionType, compress, decompressTransient } from '#protocol/records/compression/compression.js'

const ROUNDS = 7
const ROUND_MICROS = 60_000
const LOG_OVERHEAD_BYTES = 12
const LZ4_HEADER_BYTES = 7
const LZ4_BLOCK_BYTES = 64 * 1024
const XERIAL_HEADER_BYTES = 16
const XERIAL_BLOCK_BYTES = 32 * 1024

const folder = process.argv[2] ?? assert.fail('Name the folder that has the packages and the batches.')
const [crc, lz4, snappy] = ['crc-32/crc32c', 'lz4', 'snappy'].map(createRequire(resolve(folder, 'package.json')))
const scratch = Buffer.alloc(1024 * 1024)

type Work = (records: Buffer) => unknown

/** Returns the records of each batch in a file, without the batch header. */
function readBatches(name: string): Buffer[] {
  const file = readFileSync(resolve(folder, name))
  const batches: Buffer[] = []
  for (let at = 0; at < file.length;) {
    const end = at + LOG_OVERHEAD_BYTES + file.readInt32BE(at + 8)
    batches.push(file.subarray(at + BATCH_HEADER_BYTES, end))
    at = end
  }
  return batches
}

/** Uses the package's fastest function, without the streams and allocations of its frame decoder. */
function inflateLz4(frame: Buffer): Buffer {
  let length = 0
  for (let at = LZ4_HEADER_BYTES; frame.readInt32LE(at) !== 0;) {
    const header = frame.readInt32LE(at)
    const block = frame.subarray(at + 4, at + 4 + (header & 0x7fffffff))
    length += header < 0 ? block.copy(scratch, length) : lz4.decodeBlock(block, scratch.subarray(length))
    at += 4 + block.length
  }
  return scratch.subarray(0, length)
}

function inflateSnappy(stream: Buffer): Buffer {
  let length = 0
  for (let at = XERIAL_HEADER_BYTES; at < stream.length;) {
    const block = stream.subarray(at + 4, at + 4 + stream.readInt32BE(at))
    length += snappy.uncompressSync(block).copy(scratch, length)
    at += 4 + block.length
  }
  return scratch.subarray(0, length)
}

function inBlocks(blockBytes: number, work: Work): Work {
  return records => {
    for (let at = 0; at < records.length; at += blockBytes) work(records.subarray(at, at + blockBytes))
  }
}

async function cpuMicrosOf(work: Work, batches: readonly Buffer[]): Promise<number> {
  const before = process.cpuUsage()
  for (let passes = 1; ; passes++) {
    for (const records of batches) work(records)
    // Native buffers are freed in a later turn of the event loop.
    await new Promise(setImmediate)
    const { user, system } = process.cpuUsage(before)
    if (user + system >= ROUND_MICROS) return (user + system) / passes
  }
}

/** Prints the package's CPU time divided by ours: the median and the range of the rounds after a warm-up. */
async function compare(name: string, input: CompressionType, ours: Work, theirs: Work): Promise<void> {
  for (const records of [1, 60, 1000]) {
    const batches = readBatches(`${input}-${records}`)
    assert.deepEqual(theirs(batches[0]!), ours(batches[0]!))
    const ratios: number[] = []
    while (ratios.length < 2 * ROUNDS) {
      ratios.push((await cpuMicrosOf(theirs, batches)) / (await cpuMicrosOf(ours, batches)))
    }
    const sorted = ratios.slice(ROUNDS).sort((a, b) => a - b)
    const [lowest, median, highest] = [0, ROUNDS >> 1, ROUNDS - 1].map(index => sorted[index]!.toFixed(2))
    console.log(`${name}, batches of ${records}: ${median} (${lowest} to ${highest})`)
  }
}

const checksum: Work = records => crc32c(records, 0, records.length)
const deflateLz4 = inBlocks(LZ4_BLOCK_BYTES, block => lz4.encodeBlock(block, scratch))
const deflateSnappy = inBlocks(XERIAL_BLOCK_BYTES, block => snappy.compressSync(block))

await compare('CRC-32C', 'none', checksum, records => crc.buf(records) >>> 0)
for (const [type, inflate, deflate] of [
  ['lz4', inflateLz4, deflateLz4],
  ['snappy', inflateSnappy, deflateSnappy],
] as const) {
  await compare(`decompress ${type}`, type, records => decompressTransient(type, records, scratch.length), inflate)
  await compare(`compress ${type}`, 'none', records => void compress(type, records), deflate)
}
