import assert from 'node:assert/strict'
import { readFileSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { storeOptionsOf } from '#src/config/tiering/tiering-settings.js'
import { openStore } from '#src/object-store/open-store.js'
import type { RestoreOptions } from '#src/tools/backup/restore/restore.js'
import { testFolder } from '../../../cli/admin/folder.js'
import { nodeWith, prepared, restoreWith } from './restoring.js'
import { data, saveBackup, THEN } from './saved.js'

const { path, file } = testFolder()
const source = join(path, 'backup')
const store = await openStore(source)
const tiered = storeOptionsOf(join(path, 'bucket'))
const topic = { replicationFactor: 2, partitions: [{ batches: [data(0, ['a'])] }] }
await saveBackup(store, { t: { ...topic, options: { 'remote.storage.enable': 'true' } }, u: topic })

async function plannedId(options: Partial<RestoreOptions>, override = {}): Promise<string> {
  return (await prepared(store, { nodes: [nodeWith({ ...tiered, ...override })], ...options })).plan.topics[0]!.id
}

function writtenId(name: string): string {
  return /topic_id: (\S+)/.exec(readFileSync(join(path, name, 't-0', 'partition.metadata'), 'utf8'))![1]!
}

test('restores with one label get other topic ids if their plans or their controllers differ', async () => {
  const choices = [{}, { keepsOldRecords: true }, { atMs: THEN }, { topics: ['t'] }, { clusterId: 'A'.repeat(22) }]
  const ids = await Promise.all([
    ...choices.map(options => plannedId(options)),
    plannedId({}, { 'min.insync.replicas': '2' }),
    plannedId({}, { 'controller.quorum.voters': '1@staging:9093' }),
  ])
  assert.equal(new Set(ids).size, ids.length)
})

test('nodes agree however they list the same controllers', async () => {
  const ofBroker = (name: string, value: string) =>
    plannedId({}, { 'process.roles': 'broker', [`controller.quorum.${name}`]: value })
  const id = await ofBroker('voters', '7@a:9093,8@b:9093')
  assert.equal(await ofBroker('bootstrap.servers', 'B:9093,a:9093'), id)
  assert.notEqual(await ofBroker('bootstrap.servers', 'b.staging:9093,a.staging:9093'), id)
})

test('a command that restores a whole cluster never repeats a topic id, but has the cluster id of its dry run', async () => {
  for (const name of ['one', 'two']) await restoreWith(source, { data: join(path, name), label: 'today' })
  assert.notEqual(writtenId('one'), writtenId('two'))
  const { text } = await restoreWith(source, { data: join(path, 'dry'), label: 'today', dryRun: true })
  assert.ok(readFileSync(join(path, 'one', 'meta.properties'), 'utf8').includes(/New cluster (\S+)/.exec(text)![1]!))
})

test('a restore is refused if tiered storage has objects with its topic ids', async () => {
  const into = (name: string, label: string, override = tiered) =>
    restoreWith(source, { data: join(path, name), label, brokers: '1,2', override })
  const production = await into('production', 'today')
  file(`bucket/t-${writtenId('production')}/0/segment.log`, 'records')
  const staging = await into('staging', 'today')
  assert.deepEqual([production.status, staging.status], [0, 1])
  assert.match(production.text, /never use this --label again/)
  assert.match(staging.text, /already has objects of topic 't'.*new --label/)
  assert.equal((await into('staging', 'other')).status, 0)
})

test('without tiered storage, the controllers may be spelled differently and no label is checked', async () => {
  const prepare = (host: string) =>
    prepared(store, { sharesLabel: true, nodes: [nodeWith({ 'controller.quorum.voters': `1@${host}:9093` })] })
  const [one, other] = [await prepare('a'), await prepare('b')]
  assert.equal(one.plan.clusterId, other.plan.clusterId)
  assert.doesNotMatch(String(one.notes), /label/)
})

test('tiered storage that cannot be read is only a note, and is asked only for a shared label', async () => {
  symlinkSync('loop', join(path, 'loop'))
  const nodes = [nodeWith(storeOptionsOf(join(path, 'loop')))]
  assert.match(String((await prepared(store, { nodes, sharesLabel: true })).notes), /cannot be checked for an earlier/)
  assert.doesNotMatch(String((await prepared(store, { nodes })).notes), /label/)
})
