import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setImmediate } from 'node:timers/promises'
import { gunzipSync } from 'node:zlib'
import type { Lease } from '#src/tools/backup/lease.js'
import { HeldChunks, ObjectWriter } from '#src/tools/backup/object-writer.js'
import { SavedLog, type TakenBatches } from '#src/tools/transfer/source/saved-log.js'
import { until } from '../../../support/wait.js'

test('at most 32 MiB are held, as copies, and the chunks of a log reach the writer in their order', async () => {
  const written: number[] = []
  const writer = { add: async (_: string, { bytes }: TakenBatches) => void written.push(bytes[0]!) }
  const chunks = new HeldChunks(writer as unknown as ObjectWriter)
  const logs = [0, 1].map(partition => new SavedLog({ topic: 't', partition }, null))
  const bytes: Uint8Array = Buffer.alloc(12 * 1024 * 1024)
  for (const number of [0, 1, 2, 3])
    await chunks.hold(logs[number % 2]!, { bytes: bytes.fill(number, 0, 1) } as TakenBatches)
  assert.deepEqual(written, [0, 2])
  assert.equal(chunks.hasOverflowed, true)
  await chunks.flush()
  assert.deepEqual(written, [0, 2, 1, 3])
  assert.equal(chunks.hasOverflowed, false)
})

/** Returns a writer of 32-byte objects. `puts` collects the started uploads, and `gate` can delay or fail each one. */
function writerWith(gate: (name: string) => unknown = () => {}) {
  const puts = new Map<string, Buffer>()
  const put = async (key: string, bytes: Buffer) => {
    const name = key.replace(/\/id-(\d+).*/, ' $1')
    puts.set(name, Buffer.from(bytes))
    await gate(name)
  }
  const writer = new ObjectWriter({ id: 'id', put } as Lease, {} as never, 32)
  const add = (size: number, lifetime = '', origin?: SavedLog) => {
    const bytes: Uint8Array = Buffer.alloc(size)
    return writer.add(lifetime, { bytes, after: { endOffset: size } } as TakenBatches, origin)
  }
  return { writer, puts, add, names: () => [...puts.keys()].sort() }
}

const sizesOf = (writer: ObjectWriter) => writer.objects.map(({ size }) => size)

for (const { title, size, uploads } of [
  { title: 'the object of a tiny run gets no receipt', size: 1, uploads: ['data 0'] },
  { title: 'the object of a larger run gets a receipt', size: 2, uploads: ['data 0', 'progress 0'] },
]) {
  test(title, async () => {
    const { writer, add, names } = writerWith()
    await add(size)
    await writer.finish()
    assert.deepEqual(sizesOf(writer), [size])
    assert.deepEqual(names(), uploads)
  })
}

test('objects are filled exactly, and a chunk that is too large gets its own', async () => {
  const { writer, add, names } = writerWith()
  for (const size of [30, 2, 33, 1]) await add(size)
  await writer.finish()
  assert.deepEqual(sizesOf(writer), [32, 33, 1])
  assert.deepEqual(names(), ['data 0', 'data 1', 'data 2', 'progress 0', 'progress 1', 'progress 2'])
})

test('chunks with different lifetimes share no object', async () => {
  const { writer, add } = writerWith()
  for (const lifetime of ['short', 'long']) await add(1, lifetime)
  await writer.finish()
  assert.deepEqual(sizesOf(writer), [1, 1])
})

test('a receipt has the last state of each partition, and tells whether any has commits', async () => {
  const { writer, puts, add } = writerWith()
  const [plain, committing] = [0, 1].map(partition => new SavedLog({ topic: 't', partition }, null))
  committing!.hasCommits = true
  for (const [at, origin] of [plain, committing, undefined, plain].entries()) await add(at + 1, '', origin)
  await writer.finish()
  const { topics, hasCommits } = JSON.parse(String(gunzipSync(puts.get('progress 0')!)))
  const logs = [4, 2].map((endOffset, partition) => ({ partition, after: { endOffset } }))
  assert.equal(topics.length, 1)
  assert.deepEqual(topics[0].logs, logs)
  assert.equal(hasCommits, true)
})

test('four uploads run at once, none of data before the first receipt, and `settle` waits for them', async () => {
  let open = () => {}
  const opened = new Promise<void>(resolve => (open = resolve))
  let ended = 0
  const { writer, puts, add, names } = writerWith(() => opened.then(() => setImmediate()).then(() => ended++))
  for (let count = 0; count < 5; count++) await add(32)
  const waiting = add(32)
  await until(() => puts.size >= 4)
  assert.deepEqual(names(), ['progress 0', 'progress 1', 'progress 2', 'progress 3'])
  assert.equal(writer.objects.length, 4)
  open()
  await writer.settle()
  assert.equal(ended, 10)
  await waiting
})

test('after a failed upload, nothing more is taken and the run cannot finish', async () => {
  const { writer, add } = writerWith(name => assert.notEqual(name, 'data 0', 'refused'))
  for (const size of [32, 1]) await add(size)
  await writer.settle()
  await assert.rejects(add(1), /refused/)
  await assert.rejects(writer.finish(), /refused/)
  assert.equal(writer.objects.length, 1)
})
