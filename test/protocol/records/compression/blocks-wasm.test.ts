import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { test } from 'node:test'
import { compressFrameSync } from 'lz4-napi'
import { compressSync } from 'snappy'
import type { BlockFormat } from '#protocol/records/compression/blocks-wasm.js'
import { compress, decompress } from '#protocol/records/compression/compression.js'
import { inflateBlockInWasm, takeScratch } from '#protocol/records/compression/scratch.js'
import { mixedBytes, outcomesOf } from '../../../support/compressed-samples.js'
import { SeededRandom, testSeed } from '../../../support/random.js'

/** Set SAMPLES for a longer search. */
const SAMPLES = Number(process.env.SAMPLES ?? 4000)
const MIB = 1024 * 1024

/** The outcomes in a process without WebAssembly. With `--jitless`, Node.js has none; otherwise it is removed. */
function outcomesWithoutWasm(format: BlockFormat, seed: number, count: number, flags: readonly string[]): string[] {
  const samples = new URL('../../../support/compressed-samples.js', import.meta.url).href
  const script = `
    ${flags.length === 0 ? 'delete globalThis.WebAssembly' : ''}
    const { outcomesOf } = await import(${JSON.stringify(samples)})
    console.log(JSON.stringify(outcomesOf('${format}', ${seed}, ${count})))`
  const args = [...flags, '--input-type=module', '--eval', script]
  return JSON.parse(execFileSync(process.execPath, args, { encoding: 'utf8', maxBuffer: 2 ** 30, stdio: 'pipe' }))
}

/** One block as another library writes it, without frame and length. */
function blockOf(format: BlockFormat, plain: Buffer): Buffer {
  if (format === 'snappy') {
    const raw = compressSync(plain)
    return raw.subarray(raw.findIndex(byte => byte < 0x80) + 1)
  }
  const frame = compressFrameSync(plain)
  return frame.subarray(11, 11 + frame.readUInt32LE(7))
}

for (const format of ['lz4', 'snappy'] as const) {
  test(`${format}: WebAssembly decompresses valid blocks itself, and only into the room that it gets`, t => {
    const random = new SeededRandom(testSeed())
    t.diagnostic(`SEED=${random.seed}`)
    for (let round = 0; round < 60; round++) {
      // The zeros make sure that lz4 does not store the block uncompressed.
      const mixed = mixedBytes(random, random.below(random.pick([100, 5000, 60_000])))
      const plain = Buffer.concat([Buffer.alloc(500), mixed])
      const block = blockOf(format, plain)
      const to = random.below(100)
      for (const target of [takeScratch(to + plain.length), Buffer.alloc(to + plain.length)]) {
        const inflate = (room: number) => inflateBlockInWasm(format, block, 0, block.length, target, to, to + room)
        target.fill(7, 0, to + plain.length)
        assert.equal(inflate(plain.length), plain.length)
        assert.ok(target.subarray(0, to + plain.length).equals(Buffer.concat([Buffer.alloc(to, 7), plain])))
        assert.equal(inflate(plain.length - 1), -1)
      }
    }
  })

  test(`${format}: results and errors are the same with and without WebAssembly`, t => {
    const seed = testSeed()
    t.diagnostic(`SEED=${seed}`)
    const expected = outcomesWithoutWasm(format, seed, SAMPLES, [])
    const actual = outcomesOf(format, seed, SAMPLES)
    for (const [index, outcome] of actual.entries()) assert.equal(outcome, expected[index], `sample ${index}`)
    const refused = actual.filter(outcome => outcome.includes('CORRUPT_MESSAGE')).length
    assert.ok(refused > SAMPLES / 10 && refused < (SAMPLES * 9) / 10, `${refused} samples were refused`)
  })

  test(`${format} works with node --jitless`, () => {
    assert.deepEqual(outcomesWithoutWasm(format, 1, 40, ['--jitless']), outcomesOf(format, 1, 40))
  })

  test(`${format}: data and blocks around the sizes of the reused memory are decompressed`, () => {
    const part = mixedBytes(new SeededRandom(2), 100_003)
    const inOneBlock = format === 'lz4' ? compressFrameSync : compressSync
    for (const length of [MIB, MIB + 1, 4 * MIB, 4 * MIB + 1]) {
      const plain = Buffer.alloc(length, part)
      assert.ok(decompress(format, compress(format, plain), length).equals(plain), `${length} bytes`)
      assert.ok(decompress(format, inOneBlock(plain), length).equals(plain), `${length} bytes in large blocks`)
    }
  })
}
