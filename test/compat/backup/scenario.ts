import assert from 'node:assert/strict'
import { isControl } from '#protocol/records/batch.js'
import type { ObjectStore } from '#src/object-store/object-store.js'
import { type BackupManifest, listBackups, readManifest } from '#src/tools/backup/format/manifest.js'
import { closing } from '../../harness/checks.js'
import { numberedSchema, registryJson } from '../../support/registry/registry-request.js'
import { TransactionalProducer } from '../../support/transactional-producer.js'
import { eventually } from '../../support/wait.js'
import { INPUT, INPUT_PARTITIONS, Ledger, OUTPUT, OUTPUT_PARTITIONS } from './ledger.js'
import { SETTLE_MS } from './partition-client.js'

/** A cluster of three nodes, and the destination of its backups. */
export interface Site {
  readonly url: string
  readonly store: ObjectStore
  readonly addresses: () => readonly string[]
  /** Null while the nodes have no registry. */
  readonly registryUrl: () => string | null
  /** Runs a command for the cluster that must succeed. */
  ottla(line: string): Promise<string>
  /** Kills all nodes, deletes their disks, restores them and starts them. */
  loseAndRestore(): Promise<void>
}

export type Step = (name: string, body: () => Promise<void>) => Promise<void>

const PARTITIONS = [
  ...INPUT_PARTITIONS.map(partition => [INPUT, partition] as const),
  ...OUTPUT_PARTITIONS.map(partition => [OUTPUT, partition] as const),
]
/** A group that has read a little of the input, and is not running. */
export const IDLE_GROUP = 'audit'
export const IDLE_OFFSET = 2
const SCHEMA_IDS = [1, 2]

/** Backs a cluster up under load, loses it, and checks the restored one. */
export async function loseCluster(site: Site, backups: number, step: Step): Promise<void> {
  const old = new Ledger(site.addresses())
  let before = { written: [0], committed: [0] }
  const batches: Map<number, Buffer>[] = []
  try {
    await step(`${backups} backups are made under transactional load`, async () => {
      await prepare(site, old)
      await old.start()
      await old.untilProgress()
      await site.ottla(`groups reset-offsets ${IDLE_GROUP} --topic ${INPUT} --to ${IDLE_OFFSET} --yes`)
      for (let count = 0; count < backups; count++) {
        await old.untilProgress()
        const committed = [...old.committed]
        // A commit is acknowledged before its markers are written. The next commit shows that it is complete.
        await eventually(async () => assert.ok(committed.every((offset, at) => old.committed[at]! > offset)), SETTLE_MS)
        before = { written: [...old.written], committed }
        await site.ottla(`backup ${site.url}`)
      }
      await old.untilProgress()
      await old.stop()
      for (const [topic, partition] of PARTITIONS) batches.push(await old.batches(topic, partition))
    })
  } finally {
    old.close()
  }
  await step('all disks are deleted, and three nodes are restored', () => site.loseAndRestore())
  using ledger = closing(new Ledger(site.addresses()))
  await step('all batches up to the last backup are at their offsets', async () => {
    await expectBatches(ledger, await newestManifest(site.store), batches)
    for (const [partition, count] of before.written.entries()) {
      assert.ok((await ledger.values(INPUT, partition)).length >= count)
    }
  })
  await step('on each replica, transactions are whole, and match the offsets of their group', async () => {
    for (const replica of site.addresses()) {
      const offsets = await eventually(() => ledger.expectExact(replica), SETTLE_MS)
      assert.ok(
        offsets.every((offset, at) => offset >= before.committed[at]!),
        `${offsets} are behind ${before.committed}`,
      )
    }
  })
  await step('the group continues, and processes each record once', async () => {
    await ledger.start()
    await ledger.untilProgress()
    await ledger.stop()
    await eventually(async () => assert.deepEqual(await ledger.expectExact(), ledger.committed), SETTLE_MS)
  })
  await step('schemas keep their ids, and a new one gets the next', () => expectSchemas(site.registryUrl()!))
  await step('a transaction that was open does not hold back later records', async () => {
    assert.equal(await ledger.produce('stuck', 0, [{ key: null, value: Buffer.from('later') }]), 2)
    assert.deepEqual(await ledger.values('stuck', 0), ['later'])
  })
}

async function prepare(site: Site, ledger: Ledger): Promise<void> {
  const create = (line: string) =>
    eventually(() => site.ottla(`topics create ${line} --replication-factor 3`), SETTLE_MS)
  await create(`${INPUT} --partitions ${INPUT_PARTITIONS.length}`)
  await create(`${OUTPUT} --partitions ${OUTPUT_PARTITIONS.length}`)
  await create('stuck --partitions 1')
  const stuck = new TransactionalProducer(site.addresses, 'stuck', 2)
  await stuck.init()
  await stuck.send('stuck', 0, ['never'])
  const registry = site.registryUrl()
  if (registry === null) await create('_schemas --partitions 1 --config cleanup.policy=compact')
  for (const id of SCHEMA_IDS) {
    const [subject, schema] = [`subject-${id}`, numberedSchema(id)]
    // These are the records of Confluent's registry.
    const key = Buffer.from(JSON.stringify({ keytype: 'SCHEMA', subject, version: 1, magic: 1 }))
    const value = Buffer.from(JSON.stringify({ subject, version: 1, id, schema, deleted: false }))
    if (registry === null) await ledger.produce('_schemas', 0, [{ key, value }])
    else assert.equal(await register(registry, id), id)
  }
}

async function register(registry: string, number: number): Promise<number> {
  const url = `${registry}/subjects/subject-${number}/versions`
  return (await eventually(() => registryJson<{ id: number }>(url, { schema: numberedSchema(number) }), SETTLE_MS)).id
}

async function expectSchemas(registry: string): Promise<void> {
  for (const id of SCHEMA_IDS) {
    const { schema } = await eventually(
      () => registryJson<{ schema: string }>(`${registry}/schemas/ids/${id}`),
      SETTLE_MS,
    )
    assert.equal(schema, numberedSchema(id))
  }
  assert.equal(await register(registry, SCHEMA_IDS.length + 1), SCHEMA_IDS.length + 1)
}

async function newestManifest(store: ObjectStore): Promise<BackupManifest> {
  for await (const name of listBackups(store)) return readManifest(store, name)
  throw new Error('there is no backup')
}

/** Only markers may differ: those of commits after the backup, and those that abort open transactions. */
async function expectBatches(
  ledger: Ledger,
  { topics }: BackupManifest,
  old: readonly Map<number, Buffer>[],
): Promise<void> {
  for (const [at, [topic, partition]] of PARTITIONS.entries()) {
    const { endOffset, lateCommits, openTransactions } = topics.find(({ name }) => name === topic)!.partitions[
      partition
    ]!
    const restored = await ledger.batches(topic, partition)
    const isUnchanged = ([offset]: [number, Buffer]) => offset < endOffset && !lateCommits.includes(offset)
    assert.deepEqual([...restored].filter(isUnchanged), [...old[at]!].filter(isUnchanged), `${topic}-${partition}`)
    const others = [...restored].filter(one => !isUnchanged(one)).map(([, bytes]) => isControl(bytes, 0))
    assert.deepEqual(others, Array(lateCommits.length + openTransactions.length).fill(true))
    assert.ok(old[at]!.size > restored.size, 'the old cluster went on after its last backup')
  }
}
