import assert from 'node:assert/strict'
import { after, test } from 'node:test'
import { startBroker } from '#src/index.js'
import { startBrokerFor } from '../../../support/system/started-nodes.js'
import {
  breakStore,
  fillSegment,
  fillUntilRemote,
  SEGMENT_BYTES,
  storeOptions,
  temporaryStore,
} from '../../../support/tiered-topic.js'
import { eventually } from '../../../support/wait.js'
import { commandsFor } from './run.js'

const store = temporaryStore()
const kafka = await startBrokerFor({ after }, { options: storeOptions(store), topics: ['plain'] })
const { run, ok, fails, json } = commandsFor(kafka)
const METADATA = '__remote_log_metadata'

async function createFilled(name: string): Promise<void> {
  await ok(`topics create ${name} --local-retention 1KiB -c segment.bytes=1MiB`)
  await fillUntilRemote(kafka.bootstrapServers, name)
}

test('list and describe show both tiers, and what waits while the store fails', async () => {
  await createFilled('events')
  const tiers = { localBytes: SEGMENT_BYTES, remoteBytes: 2 * SEGMENT_BYTES, waitingBytes: 0, waitingMs: 0 }
  await eventually(async () => {
    const [{ start, end, tiers: found }] = (await json('topics describe events'))[0].partitions
    assert.deepEqual([start, end, found], [0, 18, { ...tiers, localStart: 12, uploadedEnd: 12, failure: null }])
    assert.match(
      await ok('topics describe events'),
      /START +LOCAL-START +UPLOADED +END.*\n.* 0 +12 +12 +18 +ok +1.1 MiB/,
    )
    assert.match(await ok('topics list'), /WAITING\nevents .* yes +1.1 MiB +586.1 KiB +0 B\nplain .* no +- +- +-\n$/)
  })
  assert.doesNotMatch(await ok('topics describe plain'), /LOCAL/)
  const repair = breakStore(store)
  await fillSegment(kafka.bootstrapServers, 'events')
  const failing = /586.1 KiB\n(.*\n)?The last upload or deletion has failed: \S/
  await eventually(async () => assert.match(await ok('topics describe events'), failing)).finally(repair)
})

test('tiering is turned on with a summary of the retentions, and off only with consent', async () => {
  const { stderr } = await run('topics create lazy --tiered -c retention.ms=365d')
  assert.match(stderr, /Local retention: 365 days. Total retention: 365 days. To save disk space/)
  assert.equal(
    await ok('topics alter lazy --local-retention 90min --local-retention 10GiB'),
    'Topic lazy is tiered. Local retention: 90 minutes or 10.0 GiB for each partition. Total retention: 365 days.\n',
  )
  await ok('topics alter plain --tiered --dry-run')
  assert.deepEqual((await json('topics describe plain'))[0].config, {})

  await createFilled('ending')
  await fails('topics alter ending --no-tiered', 2, /add --yes to .* deletes 12 records that only the object store/)
  const off = 'remote.storage.enable=false remote.log.delete.on.disable=true'
  await fails(`configs set --topic ending ${off}`, 2, /may delete records/)
  await ok('topics alter ending --no-tiered --yes')
  await eventually(async () => assert.equal((await json('topics describe ending'))[0].partitions[0].start, 12))
  await ok('topics alter ending --tiered')
  assert.doesNotMatch(await ok('topics describe ending'), /delete.on.disable/)
})

test('truncate reaches into the remote part', async () => {
  await createFilled('long')
  assert.match(await ok('topics truncate long --before 8 --yes'), /Deleted 8 records/)
  assert.equal((await json('topics delete long --dry-run'))[0].records, 10)
})

test('mistakes are explained', async () => {
  await fails('topics create x --local-retention 3600', 2, /needs a unit/)
  await fails('topics create x --local-retention 10G', 2, /write 10GiB/)
  await fails('topics create x --local-retention 1h --local-retention 2h', 2, /one time and one size/)
  await fails('topics create x --tiered -c remote.storage.enable=false', 2, /set remote.storage.enable already/)
  await fails('topics create x --local-retention 30d', 1, /INVALID_CONFIG.*local.retention.ms/)
  await fails('topics alter plain --tiered -p 3', 2, /cannot be used with/)
  await fails('topics alter plain --no-tiered --local-retention 1h', 2, /cannot be used with/)
  await using without = await startBroker({ topics: ['plain'] })
  for (const line of ['topics create x --tiered', 'topics alter plain --tiered']) {
    await commandsFor(without).fails(line, 1, /Start all nodes with .* remote.log.storage.url=/)
  }
})

test('the metadata topic is hidden and protected', async () => {
  await eventually(async () => assert.match(await ok('topics list --internal'), /__remote_log_metadata/))
  assert.doesNotMatch(await ok('topics list'), /__remote/)
  for (const command of ['delete', 'empty', 'alter -p 5']) {
    await fails(`topics ${command} ${METADATA} --yes`, 1, /lose their remote records for good. Add --force/)
  }
  assert.match(await ok(`topics delete ${METADATA} --force --dry-run`), /would delete 1 topic/)
  for (const option of ['retention.ms=7d', 'retention.bytes=1GiB', 'cleanup.policy=compact']) {
    await fails(`configs set --topic ${METADATA} ${option}`, 2, /Warning: .* lose their remote records/)
  }
})
