/** Checks that real brokers lose and remove records as the model of the other tests does. */
import assert from 'node:assert/strict'
import { readdirSync, statSync, truncateSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import type { Api } from '#protocol/schema.js'
import { startBroker, startCluster } from '#src/index.js'
import { backUp } from '#src/tools/backup/back-up.js'
import { commitMark } from '#src/tools/backup/mark.js'
import { clientFor, deleteBefore } from '../../../support/clients/kafka-client.js'
import { MemoryStore } from '../../../support/stores/memory-store.js'
import { scratchFolder } from '../../../support/system/scratch-folder.js'
import { startProducer } from '../../../support/transactional-producer.js'
import { DEFAULTS } from './model-cluster.js'
import { savedRecords } from './saved-records.js'

test('a pipeline that commits and purges its input during a backup loses no event', async context => {
  const name = 'app-x-repartition'
  await using kafka = await startBroker({ topics: { out: 1 }, records: { [name]: ['a', 'b', 'c'] } })
  const client = await clientFor(context, kafka.bootstrapServers)
  const producer = await startProducer(() => kafka.brokers, 'app', 2)
  let offset = 0
  const step = async () => {
    await producer.send('out', 0, ['x'])
    await producer.sendOffset('app', name, 0, ++offset)
    await producer.end(true)
    await deleteBefore(client, name, offset)
  }
  await step()
  const toBroker = client.toBroker.bind(client)
  Object.assign(client, {
    async toBroker(id: number, api: Api, request: never) {
      if (api.name === 'Fetch' && offset < 3) await step()
      return toBroker(id, api, request)
    },
  })
  const store = new MemoryStore()
  const { problems, groups } = await backUp(client, store, DEFAULTS)
  const records = await savedRecords(store)
  const unread = records[`${name}-0`]!.filter(text => parseInt(text, 10) >= groups[0]!.offsets[0]!.offset)
  assert.deepEqual([records['out-0']!.length + unread.length, problems], [3, []])
})

test('the table of a single node is right after a crash has taken its tail, and compaction the traces', async context => {
  const dataDirectory = scratchFolder(context)
  const config = { 'cleanup.policy': 'compact', 'segment.ms': '600000', 'min.cleanable.dirty.ratio': '0' }
  const topics = { t: { partitions: 1, config } }
  // Only a source that does not sync can lose its tail.
  const options = { 'log.flush.interval.messages': '9223372036854775807' }
  await using kafka = await startCluster({ brokers: 1, clock: 'virtual', dataDirectory, topics, options })
  const client = await clientFor(context, kafka.bootstrapServers)
  const store = new MemoryStore()
  const write = async (keys: string) => {
    for (const key of keys) await kafka.produce('t', { key, value: 'v' })
  }
  // As most backups of --follow, these do not copy a table again only because it was compacted.
  const backUpAndMark = async () => {
    const manifest = await backUp(client, store, { ...DEFAULTS, markName: 'x', trustsObjects: true })
    const mark = { completedMs: manifest.completedMs, destination: '', intervalMs: null, problems: 0 }
    await commitMark(client, 'x', manifest, mark)
    return manifest
  }
  const compactAndBackUp = async () => {
    await kafka.clock.advance('1h')
    await write('z')
    await kafka.clock.advance('1h')
    return backUpAndMark()
  }
  await write('a')
  const files = readdirSync(dataDirectory, { recursive: true, encoding: 'utf8' })
  const segment = join(dataDirectory, files.find(path => /\bt-0.0+\.log$/.test(path))!)
  const { size } = statSync(segment)
  await write('bc')
  await backUpAndMark()
  await kafka.nodes[0]!.kill()
  truncateSync(segment, size)
  await kafka.nodes[0]!.start()
  await write('xyy')
  const second = await compactAndBackUp()
  assert.deepEqual(await savedRecords(store), { 't-0': ['0:a=v', '1:x=v', '3:y=v', '4:z=v'] })

  await write('zz')
  await backUpAndMark()
  const third = await compactAndBackUp()
  assert.equal(third.topics[0]!.partitions[0]!.log, second.topics[0]!.partitions[0]!.log)
})
