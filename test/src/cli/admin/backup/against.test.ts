import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { startBroker } from '#src/index.js'
import { openStore } from '#src/object-store/open-store.js'
import { encodeManifest, findBackup, readManifest } from '#src/tools/backup/format/manifest.js'
import { startProducer } from '../../../../support/transactional-producer.js'
import { testFolder } from '../folder.js'
import { commandsFor } from '../run.js'

const { path } = testFolder()
const alone = commandsFor(null)

test('a backup matches its source after compaction and retention, and the cluster restored from it', async () => {
  const folder = join(path, 'busy')
  const config = { 'cleanup.policy': 'compact', 'segment.ms': '1h', 'compression.type': 'gzip' }
  const topics = { table: { config }, events: { config: { 'retention.ms': '1h' } } }
  const options = {
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:ANONYMOUS',
  }
  await using kafka = await startBroker({ clock: 'virtual', topics, options })
  const { ok, fails } = commandsFor(kafka)
  const put = (keys: string) =>
    kafka.produce(
      'table',
      [...keys].map(key => ({ key, value: 'v' })),
    )
  await put('abac')
  const producer = await startProducer(() => kafka.brokers, 'open', 2)
  await producer.send('events', 0, ['x'])
  await ok('consume table -g reader -n 1')
  await ok(`backup ${folder}`)
  const verify = `backup verify ${folder} --against`
  assert.match(await ok(`${verify} --strict`), /intact.*\n.*its source at .*: 5 equal records\.\n$/)

  await producer.end(true)
  await ok('consume table -g reader -n 1')
  await ok('configs set --topic table min.cleanable.dirty.ratio=0')
  await ok('configs set --user ann producer_byte_rate=1000')
  await ok('acls create --principal ann --topic table --operation read')
  for (const keys of ['b', 'd']) await put(keys).then(() => kafka.clock.advance('2h'))
  const text = await ok(verify)
  for (const change of [
    /table-0: the cluster has compacted 2 records \(offsets 0 to 1\), and added offsets 4 to 5/,
    /events-0: the cluster has deleted offset 0/,
    /Group 'reader' has moved from 1 to 2 in table-0/,
    /Topic 'table': min.cleanable.dirty.ratio is/,
    /Only the cluster has the quota producer_byte_rate=1000 of user 'ann'/,
    /Only the cluster has the ACL allow read on literal topic 'table' for User:ann/,
  ])
    assert.match(text, change)
  await fails(`${verify} --strict`, 4, /differs/)

  await using restored = await startBroker({ restore: folder })
  const { comparison } = await alone.json(`${verify} ${restored.bootstrapServers}`)
  assert.deepEqual([comparison.records, comparison.unchecked], [5, []])
  assert.doesNotMatch(String(comparison.changed), /added|Group/)
  await commandsFor(restored).ok('topics delete table --yes')
  await alone.fails(`${verify} ${restored.bootstrapServers}`, 4, /not its source/)
})

test('options of a group are missing from a backup of an earlier version', async () => {
  const folder = join(path, 'earlier')
  await using kafka = await startBroker()
  const { ok, fails } = commandsFor(kafka)
  await ok(`backup ${folder}`)
  await ok('configs set --group queue share.auto.offset.reset=earliest')
  assert.match(await ok(`backup verify ${folder} --against`), /Changed: Group 'queue'/)
  const store = await openStore(folder)
  const name = (await findBackup(store, () => true))!
  const manifest = { ...(await readManifest(store, name)), isSelectionUnknown: true } as const
  store.close()
  writeFileSync(join(folder, name.key), await encodeManifest(manifest))
  const { stdout } = await fails(`backup verify ${folder} --against`, 4, /--full/)
  assert.match(stdout, /Wrong: Group 'queue': share.auto.offset.reset is not set in the backup/)
})

test('flags that would have no effect are refused', async () => {
  await alone.fails(`backup verify ${path} --profile prod`, 2, /--profile needs --against/)
  await alone.fails(`backup verify ${path} --strict`, 2, /--strict needs --against/)
  await alone.fails(`backup verify ${path} --allow-gaps t`, 2, /--allow-gaps needs --against/)
  await alone.fails(`backup verify ${path} --against --all`, 2, /cannot be used with/)
  await alone.fails(`backup verify ${path} --against a -b b`, 2, /both name a cluster/)
  await alone.fails(`backup verify ${path} --against --profile prod`, 2, /prod/)
})
