import assert from 'node:assert/strict'
import { test } from 'node:test'
import { STAGING_PARTITION } from '#src/config/copy-writer.js'
import { CopyAppender } from '#src/kafka-client/copies/copy-appender.js'
import { createCopy, newCopyWriter } from '#src/kafka-client/copies/copy-topics.js'
import { REAL_TIME } from '#src/runtime/node/real-time.js'
import { Journal } from '#src/tools/mirror/target/state-log.js'
import { startPair } from './mirroring.js'

test('a journal yields each needed record once, from memory or from the target, while it is written', async context => {
  const { target, connect } = await startPair(context, {})
  const client = await connect(target.bootstrapServers)
  const writer = newCopyWriter('mirror', 'm', null)
  const topicId = await createCopy(
    client,
    { name: 't', partitions: 2, replicationFactor: 1, options: new Map() },
    writer,
  )
  const id = { topic: 't', topicId, partition: STAGING_PARTITION }
  const journal = new Journal(
    new CopyAppender(client, writer),
    id,
    { startOffset: 0, endOffset: 0, open: [] },
    REAL_TIME,
  )
  const valueAt = (offset: number) => Buffer.alloc(700_000, offset)
  const append = () => journal.append([0, 1].map(at => ({ key: null, value: valueAt(journal.endOffset + at) })))
  // Six batches fit into memory. Those that are written after room was made leave gaps between the kept ones.
  for (let count = 0; count < 8; count++) await append()
  for (const neededOffset of [3, 9, 22]) {
    journal.neededOffset = neededOffset
    await append()
    const to = journal.endOffset - 1
    let next = neededOffset
    for await (const records of journal.read(client, to, context.signal)) {
      await append()
      for (const { offset, value } of records)
        assert.deepEqual([offset, valueAt(offset).equals(value!)], [next++, true])
    }
    assert.equal(next, to)
  }
})
