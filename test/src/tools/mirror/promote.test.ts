import assert from 'node:assert/strict'
import { describe, test } from 'node:test'
import { REAL_TIME } from '#src/runtime/node/real-time.js'
import { readMirrorStatus } from '#src/tools/mirror/status.js'
import { readTargetOffsets } from '#src/tools/transfer/group-offsets.js'
import { setTransactionVersion } from '../../../support/transaction-version.js'
import { TransactionalProducer } from '../../../support/transactional-producer.js'
import { textsOf } from '../problems.js'
import { readRecords, startPair } from './mirroring.js'

describe('a promotion', { concurrency: 4 }, () => {
  for (const version of [0, 2] as const) {
    test(`aborts a transaction of version ${version} that has arrived in only one partition`, async context => {
      const { source, target, blocked, connect, follow, promote } = await startPair(context, {
        topics: ['a', 'b'],
        records: { in: ['1', '2'] },
      })
      if (version === 0) await setTransactionVersion(source.brokers[0]!, 0)
      const write = async (brokers: readonly string[], value: string, offset: number) => {
        const producer = new TransactionalProducer(
          () => [...brokers],
          'p',
          brokers[0] === source.brokers[0] ? version : 2,
        )
        await producer.init()
        for (const topic of ['a', 'b']) await producer.send(topic, 0, [value])
        await producer.sendOffset('g', 'in', 0, offset)
        await producer.end(true)
        // This waits for the markers.
        await producer.init()
      }
      await write(source.brokers, 'whole', 1)
      const mirror = await follow()
      blocked.add('b')
      await write(source.brokers, 'half', 2)
      await source.produce('a', 'plain')
      await mirror.reaches(({ partitions }) => partitions[0]!.sourceEndOffset === 5)
      await source.produce('in', '3')
      await mirror.reaches(({ partitions }) => partitions[2]!.endOffset === 3)
      assert.deepEqual(await readRecords(target, 'a'), ['0:whole'])

      const { isCaughtUp, abortedTransactions, missing } = await promote({ waitMs: null })
      assert.deepEqual([isCaughtUp, abortedTransactions], [false, 1])
      assert.match(missing[0]!.text, /What the source got after .* may be missing/)
      assert.match(String(await mirror.ended), /promoted, and writes no more/)
      const client = await connect(target.bootstrapServers)
      assert.equal((await readTargetOffsets(client, { id: 'g', type: 'classic' }))[0]!.offset, 1)
      await write(target.brokers, 'again', 2)
      assert.deepEqual(await readRecords(target, 'a'), ['0:whole', '4:plain', '5:again'])
      assert.deepEqual(await readRecords(target, 'b'), ['0:whole', '2:again'])
    })
  }

  test('copies the rest if the mirror is stopped, aborts an open transaction, and holds for good', async context => {
    const { source, target, connect, start, transact, follow, promote } = await startPair(context, {
      records: { t: ['a'] },
    })
    const mirror = await follow()
    await mirror.stop()
    const client = await connect(target.bootstrapServers)
    assert.equal((await readMirrorStatus(client, 'default', REAL_TIME)).state, 'not running')
    const producer = await transact()
    await producer.send('t', 0, ['open'])
    await source.produce('t', 'b')
    const result = await promote()
    const kinds = result.missing.map(({ kind }) => kind)
    assert.deepEqual([result.isCaughtUp, kinds, result.abortedTransactions], [true, ['transaction-open'], 1])
    await target.produce('t', 'c')
    assert.deepEqual(await promote(), { ...result, wasPromoted: true })
    assert.match(String(await (await start()).ended), /was promoted/)
    assert.deepEqual(await readRecords(target, 't'), ['0:a', '2:b', '4:c'])
  })

  test('changes nothing if it is a dry run, is declined, or finds a lag', async context => {
    const { source, target, blocked, follow, promote } = await startPair(context, { records: { t: ['a'] } })
    const mirror = await follow()
    assert.deepEqual((await promote({ isDryRun: true })).topics, ['t'])
    await assert.rejects(promote({ waitMs: null, confirm: () => Promise.reject(new Error('declined')) }), /declined/)
    blocked.add('t')
    await source.produce('t', 'b')
    await assert.rejects(promote({ waitMs: 500 }), /nothing was promoted/)
    blocked.clear()
    await mirror.settled()
    assert.deepEqual(await readRecords(target, 't'), ['0:a', '1:b'])
  })

  test('refuses an unfinished first copy unless the user accepts it', async context => {
    const { source, blocked, start, promote } = await startPair(context, { records: { a: ['a'], b: ['b'] } })
    blocked.add('b')
    const mirror = await start()
    await mirror.reaches(({ partitions }) => partitions[0]?.endOffset === 1)
    await mirror.stop()
    await source.stop()
    await assert.rejects(promote(), /first copy of .* is unfinished.*--accept-unfinished/)
    assert.match(
      textsOf((await promote({ acceptsUnfinished: true })).missing).join(),
      /first copy of topic 'b' is unfinished/,
    )
  })
})
