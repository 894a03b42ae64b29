import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { ObjectWriter } from '#src/tools/backup/object-writer.js'
import { HeldChunks } from '#src/tools/backup/object-writer.js'
import { SavedLog, type TakenBatches } from '#src/tools/transfer/source/saved-log.js'

test('at most 32 MiB are held, as copies, and the chunks of a log reach the writer in their order', async () => {
  const written: number[] = []
  const writer = { add: async (_: string, { bytes }: TakenBatches) => void written.push(bytes[0]!) }
  const chunks = new HeldChunks(writer as unknown as ObjectWriter)
  const logs = [0, 1].map(partition => new SavedLog({ topic: 't', partition }, null))
  const bytes: Uint8Array = Buffer.alloc(12 * 1024 * 1024)
  for (const number of [0, 1, 2, 3])
    await chunks.hold(logs[number % 2]!, { bytes: bytes.fill(number, 0, 1) } as TakenBatches)
  assert.deepEqual([written, chunks.hasOverflowed], [[0, 2], true])
  await chunks.flush()
  assert.deepEqual([written, chunks.hasOverflowed], [[0, 2, 1, 3], false])
})
