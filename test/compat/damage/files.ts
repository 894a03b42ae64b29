/**
 * Scenarios that damage the partition files of one node.
 * Each has its own topic, so they can all share one cluster and its restarts.
 */
import assert from 'node:assert/strict'
import { rmSync, statSync, truncateSync } from 'node:fs'
import { check, type SuiteContext } from '../../harness/checks.js'
import { committedOffset } from '../../support/transactional-producer.js'
import { commitOffset, OFFSETS, TRANSACTIONS, untilRetentionCheck } from './client.js'
import { Cluster, HEALTHY, IDS, type Target, VICTIM } from './cluster.js'
import { checkBatches, filesOf, readSegments } from './disk.js'
import { flipBit, flipBitNear, overwrite } from './faults.js'
import { assertSameBatches, newProducer, onEachNode, SMALL_SEGMENTS, TopicLedger, untilAllPass } from './ledger.js'

/**
 * When a scenario damages its file, and what must find the damage.
 *
 * - 'running': the node keeps running, and its background scrubber must find the damage.
 * - 'before-restart' and 'stopped': just before a rolling restart, or while the node is stopped for it.
 * - 'killed': while the node is down after a SIGKILL.
 * - 'scrubbed': `ottla cluster scrub` must find the damage.
 * - 'read': a fetch must find the damage.
 */
type Moment = 'running' | 'before-restart' | 'stopped' | 'killed' | 'scrubbed' | 'read'

interface Scenario {
  readonly name: string
  readonly topic: string
  readonly moment: Moment
  /** If true, the victim is a follower during the damage and becomes leader later. Otherwise it leads throughout. */
  readonly isFollower?: boolean
  /** The internal topic to damage instead of the scenario's own topic. */
  readonly internalTopic?: string
  /** Runs before the 2,000 records are written. It may return a function that checks more after the damage. */
  readonly prepare?: (ledger: TopicLedger) => Promise<(() => Promise<void>) | undefined>
  /** The first reader after the damage, at the moment 'read'. */
  readonly read?: (ledger: TopicLedger) => Promise<unknown>
  readonly damage: (folder: string) => void
}

const log = (folder: string, index: number): string => filesOf(folder, '.log').at(index)!

/** Adds 2048 to the base offset of a batch, or subtracts it. */
function flipBaseOffset(folder: string, segmentIndex: number, batchIndex: number): void {
  const { stem, batches } = readSegments(folder).at(segmentIndex)!
  flipBit(`${stem}.log`, batches.at(batchIndex)!.position + 6, 0x08)
}

const SCENARIOS: readonly Scenario[] = [
  {
    name: 'the two oldest segments of a stopped node are deleted',
    topic: 'oldest-deleted',
    moment: 'stopped',
    damage: folder => [log(folder, 0), log(folder, 1)].forEach(file => void rmSync(file)),
  },
  {
    name: 'all segments of a running follower are deleted, and a rolling restart follows',
    topic: 'all-deleted',
    moment: 'before-restart',
    isFollower: true,
    damage: folder => filesOf(folder, '.log').forEach(file => void rmSync(file)),
  },
  {
    name: 'a bit in the last entry of a .timeindex makes a segment 35 years older',
    topic: 'time-index',
    moment: 'stopped',
    damage(folder) {
      const file = filesOf(folder, '.timeindex')[0]!
      flipBit(file, statSync(file).size - 10, 0x01)
    },
  },
  {
    name: 'a middle segment of a stopped node is deleted',
    topic: 'middle-deleted',
    moment: 'stopped',
    damage: folder => rmSync(log(folder, 2)),
  },
  {
    name: 'a middle segment of a stopped follower is emptied',
    topic: 'middle-emptied',
    moment: 'stopped',
    isFollower: true,
    damage: folder => truncateSync(log(folder, 2)),
  },
  {
    name: '4 KiB of a closed segment of the leader turn to zeros',
    topic: 'zeros',
    moment: 'running',
    damage: folder => overwrite(log(folder, 1), 8192, Buffer.alloc(4096)),
  },
  {
    name: 'a bit changes in a value of the leader',
    topic: 'value',
    moment: 'running',
    damage: folder => flipBitNear(log(folder, 2), '001050', 0, 0x08),
  },
  {
    name: 'a bit changes in a base offset of the leader',
    topic: 'base-offset',
    moment: 'running',
    damage: folder => flipBaseOffset(folder, 1, 4),
  },
  {
    name: 'a bit changes in the base offset of the last batch of a killed node',
    topic: 'last-base-offset',
    moment: 'killed',
    damage: folder => flipBaseOffset(folder, -1, -1),
  },
  {
    name: 'a bit changes in the producer id in a .txnindex',
    topic: 'transaction-index',
    moment: 'stopped',
    async prepare({ cluster, topic }) {
      const producer = await newProducer(cluster, topic)
      await producer.send(topic, 0, ['aborted'])
      await producer.end(false)
      // Wait for the abort markers: the producer can initialize again only after they are written.
      await producer.init()
      return undefined
    },
    damage: folder => flipBit(filesOf(folder, '.txnindex')[0]!, 8, 0x40),
  },
  {
    name: 'a bit changes in a committed offset in __consumer_offsets',
    topic: 'consumed',
    moment: 'stopped',
    internalTopic: OFFSETS,
    async prepare({ cluster, topic }) {
      await commitOffset(cluster, 'billing', topic, 1234)
      return async () => {
        const offset = await committedOffset(cluster.addresses, 'billing', topic, 0)
        assert(offset === 1234, `the committed offset is ${offset}`)
      }
    },
    damage: folder => flipBitNear(log(folder, 0), Buffer.from('00000000000004d2', 'hex'), 6, 0x02),
  },
  {
    name: 'a bit changes in an open transaction in __transaction_state',
    topic: 'paid',
    moment: 'stopped',
    internalTopic: TRANSACTIONS,
    async prepare({ cluster, topic, values }) {
      const producer = await newProducer(cluster, 'cashier')
      await producer.send(topic, 0, ['committed'])
      values.push('committed')
      return () => producer.end(true)
    },
    damage: folder => flipBitNear(log(folder, 0), 'paid', 0, 0x01),
  },
  {
    name: '`ottla cluster scrub` repairs a bit in a value of a follower',
    topic: 'scrubbed',
    moment: 'scrubbed',
    isFollower: true,
    damage: folder => flipBitNear(log(folder, 2), '001050', 0, 0x08),
  },
  {
    name: 'a consumer reads a segment of the leader that was emptied',
    topic: 'read-emptied',
    moment: 'read',
    damage: folder => truncateSync(log(folder, 2)),
  },
  {
    name: 'a raised base offset sends a consumer beyond the end of the log',
    topic: 'read-raised',
    moment: 'read',
    damage: folder => flipBaseOffset(folder, 1, 4),
  },
  {
    name: '`ottla consume` reads all records in spite of a raised base offset',
    topic: 'consume-raised',
    moment: 'read',
    damage: folder => flipBaseOffset(folder, 1, 4),
    read: ledger => ledger.expectCommandOutput(),
  },
  {
    name: '`ottla backup` saves all records in spite of a raised base offset',
    topic: 'backup-raised',
    moment: 'read',
    damage: folder => flipBaseOffset(folder, 1, 4),
    read: ({ cluster: { site }, topic }) => site.ottla(['backup', `${site.folder}/backup`, '--topics', topic]),
  },
]

interface Prepared extends Scenario {
  readonly ledger: TopicLedger
  readonly checkMore: (() => Promise<void>) | undefined
}

export async function damageFiles(context: SuiteContext, target: Target, isLong: boolean): Promise<void> {
  const chosen = SCENARIOS.filter(({ name }) => name.includes(context.match))
  if (chosen.length === 0) return
  const cluster = await Cluster.start(context, 'files', target, { scrubIntervals: { [VICTIM]: 1500 } })
  const { site } = cluster
  // Postpone compaction. A repair rolls the victim's active segment, so only the victim would compact that segment, and
  // the replicas would then differ.
  const uncompacted = { 'cleanup.policy': 'compact', 'min.compaction.lag.ms': 86_400_000 }
  await cluster.createTopics([OFFSETS, TRANSACTIONS], VICTIM, uncompacted)
  const prepared = await Promise.all(chosen.map(scenario => prepare(cluster, scenario)))
  const damage = (moment: Moment): Prepared[] => {
    const due = prepared.filter(scenario => scenario.moment === moment)
    for (const scenario of due) scenario.damage(cluster.folder(scenario.internalTopic ?? scenario.topic))
    return due
  }

  await judge(context, cluster, damage('running'))

  const restarted = damage('before-restart')
  // Make the victim roll a new segment. After the restart, that segment looks like the start of its log.
  for (const { ledger } of restarted) await ledger.write(440)
  // The short form of the suite restarts only the victim, and moves the leaders instead of restarting the others.
  for (const id of isLong ? IDS : [VICTIM]) {
    await site.stop(id)
    if (id === VICTIM) restarted.push(...damage('stopped'))
    await site.start(id)
    // Ignore a timeout here. If a replica stays out of the ISR, its own scenario reports that later.
    await cluster.eventually(() => cluster.assertInSync(null)).catch(() => {})
  }
  await judge(context, cluster, restarted)

  // Turn off background scrubbing, so that only a node start, `ottla cluster scrub` or a fetch can find the damage.
  await site.kill(VICTIM)
  const killed = damage('killed')
  if (target.kafka === null) site.node(VICTIM).properties['log.scrub.bytes.per.second'] = '0'
  await site.start(VICTIM)
  await judge(context, cluster, killed)

  for (const { name, ledger } of damage('scrubbed')) {
    await check(context, name, async () => {
      assert.match(await site.ottla(`cluster scrub --topic ${ledger.topic}`), /scrubbed/)
      ledger.checkDisks()
      await ledger.untilIntact()
    })
  }
  for (const { name, ledger, read } of damage('read')) {
    await check(context, name, async () => {
      await cluster.lead([ledger.topic], VICTIM)
      await read?.(ledger)
      await untilAllPass(cluster, [() => ledger.checkConsumers(), () => ledger.checkDisks()])
    })
  }
  await check(context, 'the healthy nodes find no damage', () => {
    const lines = IDS.filter(id => id !== VICTIM).flatMap(id => cluster.warnings(id))
    assert.deepEqual(
      lines.filter(({ msg }) => /found damage|repaired|rebuilding/.test(`${msg}`)),
      [],
    )
  })
}

async function prepare(cluster: Cluster, scenario: Scenario): Promise<Prepared> {
  const { topic, isFollower, internalTopic } = scenario
  const ledger = new TopicLedger(cluster, topic)
  await cluster.createTopics([topic], isFollower ? HEALTHY : VICTIM, SMALL_SEGMENTS)
  const checkMore = await scenario.prepare?.(ledger)
  await ledger.write(2000)
  if (internalTopic === undefined) await cluster.eventually(() => ledger.checkDisks())
  return { ...scenario, ledger, checkMore }
}

/**
 * Verifies the scenarios after their files were damaged. It first makes the victim the leader and waits for a retention
 * check, because that is when a damaged leader could make its followers delete records.
 */
async function judge(context: SuiteContext, cluster: Cluster, scenarios: readonly Prepared[]): Promise<void> {
  if (scenarios.length === 0) return
  const lead = ({ topic, internalTopic }: Scenario) => cluster.lead([internalTopic ?? topic], VICTIM)
  const hasLed = Promise.allSettled(scenarios.map(lead)).then(() => untilRetentionCheck(cluster))

  const verify = async (scenario: Prepared): Promise<void> => {
    const { ledger, checkMore, internalTopic } = scenario
    const damaged = internalTopic ?? ledger.topic
    await hasLed
    await lead(scenario)
    await checkMore?.()
    await ledger.untilIntact()

    await ledger.write(20)
    await ledger.untilIntact()
    await untilAllPass(cluster, [
      () => assertSameBatches(onEachNode('disk', id => checkBatches(readSegments(cluster.folder(damaged, id))))),
      () => assert(JSON.stringify(cluster.warnings(VICTIM)).includes(`${damaged}-0`), 'no warning names the partition'),
    ])
  }
  await Promise.all(scenarios.map(scenario => check(context, scenario.name, () => verify(scenario))))
}
