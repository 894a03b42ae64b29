/** What clients do besides the workload of the chaos suite. Each activity is something that a power cut could break. */
import assert from 'node:assert/strict'
import { setTimeout as pause } from 'node:timers/promises'
import { ErrorCode } from '#protocol/errors.js'
import { ListOffsets } from '#protocol/messages/list-offsets.js'
import { type ClusterClient, RefusedError } from '../../chaos/cluster-client.js'
import { readCommitted } from '../../chaos/committed-reader.js'
import { Committer } from '../../chaos/committer.js'
import { ExactWriter } from '../../chaos/exact-writer.js'
import { readTopic } from '../../chaos/finish.js'
import { type ChaosEvent, type CommittedRecords, valueText } from '../../chaos/history.js'
import { createWorld } from '../../chaos/pipeline.js'
import { endOffset, tailReader } from '../../chaos/readers.js'
import { createTopic } from '../../chaos/scene.js'
import { outputValue } from '../../sim/checkers/transactions.js'
import { Membership } from '../../sim/client/membership.js'
import { READ_COMMITTED } from '../../sim/client/reader.js'
import { Crash, Fenced, MustAbort, TransactionalProducer } from '../../sim/client/transactional-producer.js'
import type { SeededRandom } from '../../support/random.js'
import { eventually } from '../../support/wait.js'
import { changeLog } from './changes.js'
import { TopicLedger } from './ledger.js'
import { SETTLE_MS, type Site } from './site.js'

const INTERVAL_MS = 60
/** Several transactions run at once, so that a cut meets them in different steps. */
const OPEN_TRANSACTIONS = 3
/** A batch with such a record is too large for the journal, so it is synced in its own file. */
export const LARGE_BYTES = 300 * 1024

export interface Stage {
  readonly site: Site
  readonly random: SeededRandom
  /** False if the nodes are only killed. */
  readonly losesPageCache: boolean
  readonly say: (event: ChaosEvent) => void
  /** Reports an acknowledgement. The next cut waits until each activity has had one. */
  readonly progress: () => void
  /** Is aborted when the activity shall complete its pending requests and end. */
  readonly signal: AbortSignal
}

/** Runs until the signal. Resolves with a function that checks the final state, and says what it has checked. */
type Activity = (stage: Stage) => Promise<() => Promise<string>>

export const ACTIVITIES: Readonly<Record<string, Activity>> = {
  'large batches': writeMixedSizes,
  compaction: writeCompacted,
  'changed log': changeLog,
  'recreated topics': recreateTopics,
  'single transactions': commitSingleTransactions,
}

/** Small, medium and large batches alternate in one partition, whose segments roll every few seconds. */
async function writeMixedSizes({ site, random, say, progress, signal }: Stage) {
  const { client, nodes } = site
  const topic = 'mixed-sizes'
  await createTopic(site, topic, 1, { 'segment.bytes': 2 << 20 })
  const writer = new ExactWriter(topic, topic, 0, client.addresses, random, say, progress, INTERVAL_MS)
  writer.keyOf = number => Buffer.alloc(number % 16 === 0 ? LARGE_BYTES : number % 4 === 0 ? 30_000 : 10, `${number}`)
  const both = [writer, tailReader(topic, 0, client.addresses, say)]
  signal.addEventListener('abort', () => {
    for (const one of both) one.stop()
  })
  await Promise.all(both.map(one => one.run()))

  return async () => {
    await readTopic({ client, holders: () => nodes }, topic, 1, say)
    return `${Math.ceil((await endOffset(client, topic, 0)) / 16)} large batches`
  }
}

/** Records with even numbers share a key, so compaction removes them. Each other record must stay. */
async function writeCompacted({ site, random, say, progress, signal }: Stage) {
  const { client } = site
  const topic = 'compacted'
  await createTopic(site, topic, 1, { 'cleanup.policy': 'compact', 'segment.ms': 300, 'min.cleanable.dirty.ratio': 0 })
  // The history's checker expects every record to stay, so it gets only the errors.
  let acknowledged = 0
  const note = (event: ChaosEvent) => {
    if (event.e === 'wrong') say(event)
    if (event.e === 'ack') acknowledged += event.count
  }
  const writer = new ExactWriter(topic, topic, 0, client.addresses, random, note, progress, INTERVAL_MS)
  writer.keyOf = number => Buffer.from(number % 2 === 0 ? 'shared' : `${number}`)
  signal.addEventListener('abort', () => writer.stop())
  await writer.run()

  return async () => {
    const read = async () => new Map(await readCommitted(client, topic, 0, await endOffset(client, topic, 0)))
    await eventually(async () => assert((await read()).size < acknowledged, 'nothing was compacted'), SETTLE_MS)
    const found = await read()
    // The topic has one idempotent writer, so the number of a record is its offset.
    const misplaced = [...found].filter(([offset, value]) => value !== valueText(topic, offset))
    assert.deepEqual(misplaced, [])
    const isKept = (number: number) => number % 2 === 1 || number >= acknowledged - 2
    const lost = Array.from({ length: acknowledged }, (_, at) => at).filter(at => isKept(at) && !found.has(at))
    assert.deepEqual(lost, [], 'the compacted topic has lost the last record of a key')
    return `${acknowledged - found.size} records compacted away`
  }
}

/** Deletes and creates three topics in turn, so that each cut meets new topics whose names had other records before. */
async function recreateTopics({ site: { client }, random, progress, signal }: Stage) {
  const ledgers: TopicLedger[] = []
  const deletedIds: string[] = []
  for (let turn = 0; !signal.aborted; turn = (turn + 1) % 3) {
    const old = ledgers[turn]
    if (old !== undefined) {
      await old.verify()
      await old.delete()
      deletedIds.push(old.topicId)
    }
    const ledger = await TopicLedger.create(client, `recreated-${turn}`, deletedIds)
    ledgers[turn] = ledger
    for (let left = 1 + random.below(5); left > 0; left--) {
      await ledger.write(100)
      progress()
      await pause(INTERVAL_MS)
    }
  }

  return async () => {
    for (const ledger of ledgers) await ledger.verify()
    return `${deletedIds.length} topics deleted and created again`
  }
}

/**
 * Each transaction has its own producer and group, and writes two partitions and an offset. A producer that goes on
 * would hide a lost marker with its next marker, and a lost offset with its next offset.
 */
async function commitSingleTransactions({ site, random, say, progress, signal }: Stage) {
  const { client } = site
  const [topic, partitions] = ['single-transactions', [0, 1]]
  await createTopic(site, topic, partitions.length)
  const world = createWorld(topic, client.addresses, random, say)
  const names: string[] = []
  const commit = async (connections: ReturnType<typeof world.client>) => {
    const name = `single-${names.length}`
    const options = {
      transactionalId: name,
      transactionVersion: random.pick([0, 2]),
      timeoutMs: 5000,
      crashOneIn: Infinity,
    }
    const producer = new TransactionalProducer(world, connections, options, name)
    const valuesOf = (partition: number) => [outputValue(name, partition, `${name}-${partition}`)]
    const values = Object.fromEntries(partitions.map(partition => [`${topic}-${partition}`, valuesOf(partition)]))
    names.push(name)
    world.transactions.add({ e: 'transaction', t: name, values, offsets: {} })
    try {
      await producer.initialize()
      for (const partition of partitions) await producer.send(topic, partition, valuesOf(partition))
      await producer.commitOffsets(new Membership(connections, name, topic), topic, new Map([[0, 1]]))
      await producer.end(name, true)
      progress()
    } catch (error) {
      // The coordinator aborts a transaction that times out while the nodes are down.
      if (!(error instanceof Fenced || error instanceof MustAbort || error instanceof Crash)) throw error
    }
  }
  const keepCommitting = async () => {
    const connections = world.client(topic, topic)
    while (!signal.aborted) await commit(connections).then(() => pause(random.below(4 * INTERVAL_MS)))
    connections.close()
  }
  await Promise.all(Array.from({ length: OPEN_TRANSACTIONS }, keepCommitting))

  return async () => {
    for (const name of [topic, '__consumer_offsets']) await expectNoOpenTransaction(client, name)
    // The checker wants one output for each input. Here, a transaction has inputs if its offset was committed.
    const inputs: Record<string, CommittedRecords[string]> = {}
    for (const name of names) {
      const committer = new Committer(name, topic, client.addresses, random, () => {})
      const offset = await committer.fetchAtLast(topic, 0).finally(() => committer.close())
      if (offset >= 0) inputs[name] = partitions.map(partition => [partition, `${name}-${partition}`])
    }
    const outputs: Record<string, CommittedRecords[string]> = {}
    for (const at of partitions)
      outputs[`${topic}-${at}`] = await readCommitted(client, topic, at, await endOffset(client, topic, at))
    say({ e: 'processed', group: topic, inputs, outputs })
    return 'no hanging transaction'
  }
}

/** Waits until the last stable offset of each partition is its end. Abandoned transactions must time out first. */
async function expectNoOpenTransaction(client: ClusterClient, topic: string): Promise<void> {
  const { topics } = await client.until(topic, SETTLE_MS, () => client.refresh([topic]))
  for (const { partitionIndex } of topics[0]!.partitions) {
    const end = await endOffset(client, topic, partitionIndex)
    await client.until(`the end of a transaction that hangs in ${topic}-${partitionIndex}`, SETTLE_MS, async () => {
      client.forget()
      const leader = await client.leader(topic, partitionIndex)
      const asked = [{ name: topic, partitions: [{ partitionIndex, timestamp: -1 }] }]
      const response = await leader.send(ListOffsets, 4, {
        replicaId: -1,
        isolationLevel: READ_COMMITTED,
        topics: asked,
      })
      const { errorCode, offset } = response.topics[0]!.partitions[0]!
      if (errorCode !== ErrorCode.NONE) throw new RefusedError('ListOffsets', errorCode)
      return offset >= end ? offset : null
    })
  }
}
