import assert from 'node:assert/strict'
import { readdirSync, rmSync, statSync, truncateSync } from 'node:fs'
import { join } from 'node:path'
import { describe, test } from 'node:test'
import type { EmbeddedBroker } from '#src/index.js'
import { configResource } from '#src/kafka-client/admin/configs.js'
import type { Client } from '#src/kafka-client/client.js'
import { listRanges } from '#src/kafka-client/offsets.js'
import { makeTemporaryDirectory } from '#src/runtime/node/temporary-directory.js'
import { readTargetOffsets, writeTargetOffsets } from '#src/tools/transfer/group-offsets.js'
import { deleteBefore } from '../../../support/clients/kafka-client.js'
import { until } from '../../../support/wait.js'
import { commandsFor } from '../../cli/admin/run.js'
import { textsOf } from '../problems.js'
import { readRecords, startPair } from './mirroring.js'

const TABLE = {
  partitions: 1,
  config: {
    'cleanup.policy': 'compact',
    'segment.ms': '1000',
    'min.cleanable.dirty.ratio': '0',
    'delete.retention.ms': '0',
  },
}

/** Compacts the topic `t` until its tombstones and needless markers are gone. */
async function compact(kafka: EmbeddedBroker): Promise<void> {
  for (let round = 0; round < 5; round++) {
    await kafka.clock.advance('1m')
    await kafka.produce('t', { key: 'z', value: 'z' })
  }
}

describe('a mirror', { concurrency: 4 }, () => {
  test('follows records, new topics and partitions, options and start offsets', async context => {
    const { source, target, connect, follow } = await startPair(context, {
      records: { a: ['0', '1', '2'], empty: ['0'] },
    })
    const [from, to] = [await connect(source.bootstrapServers), await connect(target.bootstrapServers)]
    await deleteBefore(from, 'a', 1)
    await deleteBefore(from, 'empty', 1)
    const mirror = await follow()
    await configResource(to, 'topic', 'a').change([{ name: 'flush.ms', value: '7' }], false)
    await source.createTopics({ a: { partitions: 2, config: { 'retention.ms': '99999999' } } })
    await source.produce('a', { value: 'new', partition: 1 })
    await source.produce('b', 'b')
    await deleteBefore(from, 'a', 2)
    assert.deepEqual((await mirror.settled()).problems, [])
    const ranges = async () =>
      (
        await listRanges(
          to,
          ['a', 'empty'].map(topic => ({ topic, partition: 0 })),
        )
      ).map(one => `${one.start}-${one.end}`)
    await until(ranges, found => String(found) === '2-3,1-1', { pause: 50 })
    for (const topic of ['a', 'b'])
      assert.deepEqual(await target.records(topic, { metadata: true }), await source.records(topic, { metadata: true }))
    const own = async () => (await configResource(to, 'topic', 'a').read()).map(({ name, value }) => `${name}=${value}`)
    assert.ok((await until(own, all => all.includes('retention.ms=99999999'), { pause: 50 })).includes('flush.ms=7'))
    await assert.rejects(target.produce('a', 'x'), /mirror/)
  })

  test('follows a group backwards, but keeps the progress of a consumer in the target', async context => {
    const { source, target, connect, start, promote } = await startPair(context, { records: { t: [...'abcde'] } })
    const [from, to] = [await connect(source.bootstrapServers), await connect(target.bootstrapServers)]
    const group = { id: 'g', type: 'classic' }
    const commit = (client: Client, offset: number) =>
      writeTargetOffsets(client, group, [{ topic: 't', partition: 0, offset, leaderEpoch: -1, metadata: '' }])
    const mirrored = async () => (await readTargetOffsets(to, group))[0]?.offset
    await start()
    for (const offset of [3, 1]) {
      await commit(from, offset)
      await until(mirrored, found => found === offset, { pause: 50 })
    }
    await commit(to, 5)
    await commit(from, 2)
    await promote()
    assert.equal(await mirrored(), 5)
  })

  test('keeps the copy of a re-created topic, and copies the new one once the user has deleted it', async context => {
    const { source, target, follow } = await startPair(context, { records: { t: ['old'] } })
    const mirror = await follow()
    await commandsFor(source).ok('topics delete t --yes')
    for (const value of ['new', 'newer']) await source.produce('t', value)
    await mirror.reaches(({ problems }) => /'t' is stopped: .* created again/.test(textsOf(problems).join()))
    assert.deepEqual(await readRecords(target, 't'), ['0:old'])
    await commandsFor(target).ok('topics delete t --yes')
    await mirror.reaches(({ problems, partitions }) => problems.length === 0 && partitions[0]?.endOffset === 2)
    assert.deepEqual(await readRecords(target, 't'), ['0:new', '1:newer'])
  })

  test('leaves a topic of the target alone', async context => {
    const { target, start, promote } = await startPair(
      context,
      { records: { t: ['a', 'b'] } },
      { records: { t: ['own'] } },
    )
    assert.match(
      textsOf((await (await start()).settled()).problems).join(),
      /'t' is not mirrored: the target has a topic/,
    )
    assert.match(textsOf((await promote()).missing).join(), /'t' was not mirrored/)
    assert.deepEqual(await readRecords(target, 't'), ['0:own'])
  })

  for (const side of ['source', 'target'] as const) {
    test(`notices after a pause that the ${side} has lost its last record`, async context => {
      const { path: dataDirectory, remove } = makeTemporaryDirectory()
      const stored = { [side]: { dataDirectory } }
      const pair = await startPair(context, { records: { t: ['a'] }, ...stored.source }, stored.target)
      context.after(remove)
      const first = await pair.follow()
      const files = readdirSync(dataDirectory, { recursive: true, encoding: 'utf8' })
      const segment = join(dataDirectory, files.find(path => /(^|[\\/])t-0.0+\.log$/.test(path))!)
      const { size } = statSync(segment)
      await pair.source.produce('t', 'b')
      await first.settled()
      await first.stop()
      await pair[side].stop()
      truncateSync(segment, size)
      // Without this file, the source does not know of its loss, and uses the offset again.
      if (side === 'source') rmSync(join(segment, '../../replication-offset-checkpoint'))
      await pair[side].start()
      for (const value of 'cd') await pair.source.produce('t', value)
      const { problems } = await (await pair.start()).settled()
      assert.match(textsOf(problems).join(), side === 'source' ? /'t' is stopped: the source has diverged/ : /^$/)
      assert.deepEqual(await readRecords(pair.target, 't'), [
        '0:a',
        '1:b',
        ...(side === 'source' ? [] : ['2:c', '3:d']),
      ])
    })
  }

  test('ends a transaction whose marker the source has deleted', async context => {
    const { source, target, connect, transact, copyOnce, follow } = await startPair(context, { topics: ['t'] })
    const producer = await transact()
    await producer.send('t', 0, ['aborted'])
    await copyOnce()
    await producer.end(false)
    await producer.init()
    await source.produce('t', 'later')
    await deleteBefore(await connect(source.bootstrapServers), 't', 2)
    await follow()
    assert.deepEqual(await readRecords(target, 't'), ['2:later'])
  })

  for (const [value, config] of [
    ['2', {}],
    [null, {}],
    ['2', { 'cleanup.policy': 'delete' }],
    [null, { 'cleanup.policy': 'delete' }],
    [null, { 'delete.retention.ms': '86400000' }],
  ] as const) {
    const subject = value === null ? 'a tombstone' : 'no value'
    test(`reports ${subject} that was compacted in a pause that ends with ${JSON.stringify(config)}`, async context => {
      const { source, copyOnce, promote } = await startPair(context, { topics: { t: TABLE }, clock: 'virtual' })
      await source.produce('t', { key: 'k', value: '1' })
      await copyOnce()
      await source.produce('t', { key: 'k', value })
      await compact(source)
      await source.createTopics({ t: { partitions: 1, config } })
      assert.match(textsOf((await promote()).missing).join(), value === null ? /t-0 may lack tombstones/ : /^$/)
    })
  }

  for (const policy of ['compact', 'delete']) {
    test(`does not commit aborted records whose marker was compacted, if the policy is now ${policy}`, async context => {
      const { source, target, start, transact, copyOnce } = await startPair(context, {
        topics: ['t'],
        clock: 'virtual',
      })
      const producer = await transact()
      await producer.send('t', 0, ['aborted'])
      await copyOnce()
      await producer.end(false)
      await producer.send('t', 0, ['committed'])
      await producer.end(true)
      await source.createTopics({ t: TABLE })
      await compact(source)
      await source.createTopics({ t: { partitions: 1, config: { 'cleanup.policy': policy } } })
      const { problems } = await (await start()).settled()
      assert.match(textsOf(problems).join(), /compacted the end of the transaction at offset 0/)
      assert.deepEqual(await readRecords(target, 't'), [])
    })
  }

  for (const [topic, partition] of [
    ['a', 1],
    ['b', 0],
  ] as const) {
    test(`holds a transaction back while the target has no node for the new ${topic}-${partition}`, async context => {
      const { source, target, connect, transact, follow } = await startPair(context, { topics: { a: 1 } })
      const mirror = await follow()
      const uncordon = await cordon(target, await connect(target.bootstrapServers))
      await source.createTopics({ [topic]: partition + 1 })
      const producer = await transact()
      await producer.send('a', 0, ['old'])
      await producer.send(topic, partition, ['new'])
      await producer.end(true)
      const endedMs = Date.now()
      await mirror.reaches(
        one => one.checkpointMs! > endedMs || /wait for a checkpoint/.test(textsOf(one.problems).join()),
      )
      assert.deepEqual(await readRecords(target, 'a'), [])
      await uncordon()
      await mirror.settled()
      assert.ok((await readRecords(target, topic)).includes('0:new'))
    })
  }

  test('waits at its first start until the target has a node for its state', async context => {
    const { target, connect, start } = await startPair(context, { records: { t: ['a'] } })
    const uncordon = await cordon(target, await connect(target.bootstrapServers))
    const mirror = await start()
    await mirror.says(/tries again.*cordoned/)
    await uncordon()
    await mirror.settled()
    assert.deepEqual(await readRecords(target, 't'), ['0:a'])
  })

  test('waits at its staging limit, and goes on when a checkpoint is possible', async context => {
    const { source, target, blocked, transact, follow } = await startPair(context, { topics: ['a', 'b'] })
    const mirror = await follow({ stagedBytesMax: 2000 })
    blocked.add('b')
    const producer = await transact()
    for (const value of ['small', 'x'.repeat(1000)]) {
      await producer.send('a', 0, [value])
      await producer.end(true)
    }
    await mirror.reaches(({ problems }) => /--staging-limit/.test(textsOf(problems).join()))
    await source.produce('a', 'last')
    blocked.clear()
    await mirror.settled()
    assert.deepEqual(await readRecords(target, 'a'), await readRecords(source, 'a'))
  })

  test('continues its copies after its state topic was deleted', async context => {
    const { source, target, start, copyOnce, promote } = await startPair(context, {
      records: { t: ['a'], other: ['a'] },
    })
    await copyOnce()
    await commandsFor(target).ok('topics delete __ottla_mirror.default --yes --force')
    await assert.rejects(promote(), /state topic of mirror 'default' was deleted/)
    await commandsFor(source).ok('topics delete other --yes')
    for (const topic of ['t', 'other', 'other']) await source.produce(topic, 'b')
    await (await start()).reaches(({ partitions }) => partitions[1]?.endOffset === 2)
    assert.match(textsOf((await promote({ acceptsUnfinished: true })).missing).join(), /other-0 was stopped/)
    assert.deepEqual([await readRecords(target, 't'), await readRecords(target, 'other')], [['0:a', '1:b'], ['0:a']])
  })

  test('releases a backlog of transactions that is larger than its buffers', async context => {
    const { source, target, blocked, transact, follow } = await startPair(context, { topics: { a: 2, b: 1 } })
    const mirror = await follow()
    blocked.add('b')
    const producer = await transact()
    for (let count = 0; count < 50; count++) {
      if (count === 35) blocked.clear()
      for (const at of [0, 1]) await producer.send('a', at, [`${count}.${at}`.repeat(count % 3 === 0 ? 1 : 100_000)])
      await producer.end(count % 7 > 0)
    }
    await producer.init()
    await mirror.settled()
    const [copied, original] = [await readRecords(target, 'a'), await readRecords(source, 'a')]
    assert.deepEqual([copied.length, copied.findIndex((record, at) => record !== original[at])], [84, -1])
  })

  test('fetches a busy partition without the idle ones, and notices when one of those gets a record', async context => {
    const { source, target, fetches, follow } = await startPair(context, { topics: { busy: 1, idle: 400 } })
    await follow()
    fetches.clear()
    const whileBusy = (isDone: () => boolean | Promise<boolean>) =>
      until(() => source.produce('busy', 'a').then(isDone), Boolean, { what: String(isDone), pause: 5 })
    await whileBusy(() => fetches.has('busy'))
    await source.produce('idle', 'b')
    await whileBusy(async () => String(await readRecords(target, 'idle')) === '0:b')
  })

  test('gives way to a second process', async context => {
    const { source, target, start, follow } = await startPair(context, { records: { t: ['a'] } })
    const first = await follow()
    const second = await start()
    assert.match(String(await first.ended), /another process has taken over/)
    await source.produce('t', 'b')
    await second.settled()
    assert.deepEqual(await readRecords(target, 't'), ['0:a', '1:b'])
  })
})

/** Makes the only node refuse new partitions. Returns the function that undoes this. */
async function cordon(target: EmbeddedBroker, client: Client) {
  const node = configResource(client, 'broker', String((await client.metadata([])).brokers[0]!.nodeId))
  await node.change([{ name: 'cordoned.log.dirs', value: '*' }], false)
  let probes = 0
  const probe = () => target.createTopics([`probe${probes++}`]).then(() => '', String)
  await until(probe, text => /cordoned/.test(text), { pause: 100 })
  return () => node.change([{ name: 'cordoned.log.dirs', value: '' }], false)
}
