import assert from 'node:assert/strict'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { CreateTopics } from '#protocol/messages/create-topics.js'
import { FindCoordinator } from '#protocol/messages/find-coordinator.js'
import { Metadata } from '#protocol/messages/metadata.js'
import { OffsetCommit } from '#protocol/messages/offset-commit.js'
import { OffsetFetch } from '#protocol/messages/offset-fetch.js'
import type { Peer } from '#src/peers/peer.js'
import { check, type SuiteContext, step, temporaryFolder } from '../harness/checks.js'
import { choice, type FlagValues, number, toggle } from '../harness/flags.js'
import type { TestNode } from '../harness/node.js'
import { freePort } from '../harness/ports.js'
import { defineSuite } from '../harness/suite.js'
import { isTimeOver, minutesFlag } from '../harness/time-limit.js'
import { IO_MODES } from '../support/disks/io-modes.js'
import { SeededRandom, testSeed } from '../support/random.js'
import { spawnBroker } from '../support/spawned-broker.js'
import { waitFor } from '../support/wait.js'
import { StalledKills } from './stalled-kills.js'
import { connectPeer, PartitionWriters } from './writer.js'

const FLAGS = {
  rounds: number('the number of kills', 100),
  minutes: minutesFlag('rounds', '--rounds'),
  seed: number('chooses the load and the times of the kills (default: random)'),
  mode: choice(IO_MODES, 'use only this log.dir.io.mode, instead of each in turn'),
  'slow-disk': toggle('stall the disk before each kill until writes wait for it; needs root'),
}

const TOPIC = 'crash'
const PARTITIONS = 4
const LOAD_MS_MIN = 50
const LOAD_MS_SPREAD = 350
/** Small segments, so that the test includes rolling and producer snapshots. */
const OVERRIDES = { 'log.segment.bytes': String(1 << 20), 'num.partitions': '1', 'offsets.topic.num.partitions': '2' }

const commitFailures: string[] = []
let committed = -1
const topicsCreated: string[] = []

/** Commits increasing offsets for one group and remembers the last acknowledged one. */
async function commitOffsets(port: number, random: SeededRandom, isOver: () => boolean): Promise<void> {
  const peer = await connectPeer(port, 'committer').catch(() => null)
  if (peer === null) return
  try {
    await peer.send(FindCoordinator, 3, { key: 'crash-group', keyType: 0 })
    while (!isOver()) {
      const offset = committed + 1 + random.below(3)
      const response = await peer.send(OffsetCommit, 7, {
        groupId: 'crash-group',
        generationIdOrMemberEpoch: -1,
        memberId: '',
        topics: [
          {
            name: TOPIC,
            partitions: [{ partitionIndex: 0, committedOffset: offset, committedMetadata: `at ${offset}` }],
          },
        ],
      })
      const code = response.topics[0]?.partitions[0]?.errorCode
      if (code === 0) committed = offset
      else if (code !== 14 && code !== 15 && code !== 16) commitFailures.push(`OffsetCommit returned ${code}`)
    }
  } catch {
    // The broker was killed. A request without a response may or may not have succeeded.
  } finally {
    peer.close()
  }
}

async function createTopic(port: number, name: string): Promise<void> {
  const peer = await connectPeer(port, 'admin').catch(() => null)
  if (peer === null) return
  try {
    const topics = [{ name, numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }]
    const response = await peer.send(CreateTopics, 5, { topics, timeoutMs: 10_000 })
    if (response.topics[0]?.errorCode === 0) topicsCreated.push(name)
  } catch {
    // The broker was killed.
  } finally {
    peer.close()
  }
}

async function expectTopics(peer: Peer): Promise<void> {
  const response = await peer.send(Metadata, 9, { topics: null, allowAutoTopicCreation: false })
  const known = new Set(response.topics.map(topic => topic.name))
  expectNone(topicsCreated.filter(name => !known.has(name)).map(name => `topic ${name} is lost`))
}

async function expectOffset(peer: Peer): Promise<void> {
  if (committed < 0) return
  const topics = [{ name: TOPIC, partitionIndexes: [0] }]
  for (;;) {
    const offsets = await peer.send(OffsetFetch, 7, { groupId: 'crash-group', topics, requireStable: false })
    if (offsets.errorCode === 14) continue
    const found = offsets.topics[0]?.partitions[0]?.committedOffset ?? -1
    return assert.ok(found >= committed, `group offset ${committed} was acknowledged, ${found} is there`)
  }
}

/** Waits until each partition has acknowledged another record, and the group another commit. */
async function untilProgress(broker: TestNode, writers: readonly PartitionWriters[]): Promise<void> {
  const read = () => [committed, ...writers.map(({ ledger }) => ledger.acknowledged.length)]
  const before = read()
  await waitFor('acknowledged records and commits', () => {
    broker.program.assertRunning()
    expectNoFailure(writers)
    return read().every((count, at) => count > before[at]!)
  })
}

function expectNoFailure(writers: readonly PartitionWriters[]): void {
  expectNone([...commitFailures, ...writers.flatMap(writer => writer.failures)])
}

function expectNone(failures: readonly string[]): void {
  assert.ok(failures.length === 0, failures.slice(0, 20).join('\n'))
}

async function crashAndCheck(context: SuiteContext, flags: FlagValues<typeof FLAGS>): Promise<void> {
  const modes = flags.mode === undefined ? IO_MODES : [flags.mode]
  const random = new SeededRandom(flags.seed ?? testSeed())
  const rounds = flags.minutes === undefined ? flags.rounds : Infinity
  console.log(`seed ${random.seed}, ${modes.join(', ')}`)
  const writers = Array.from({ length: PARTITIONS }, (_, partition) => new PartitionWriters(TOPIC, partition, random))
  const acknowledged = () => writers.reduce((sum, { ledger }) => sum + ledger.acknowledged.length, 0)

  const stalling = flags['slow-disk'] ? await StalledKills.create() : null
  context.defer(() => stalling?.disk.close())
  const data = join(stalling?.disk.path ?? temporaryFolder(context, 'crash'), 'data')
  const port = await freePort()
  // Cycle through the I/O modes, one per round, and skip a mode in every third round. The skip varies the order, so
  // that every mode has to recover files written by every other mode.
  const modeOf = (round: number) => modes[(round + Math.floor(round / 3)) % modes.length]!
  const startFor = (round: number) =>
    spawnBroker({ port, data, overrides: { ...OVERRIDES, 'log.dir.io.mode': modeOf(round) } })
  let broker = await startFor(1)
  const kill = () => broker.kill()
  context.defer(() => Promise.all([kill(), stalling?.disk.resume()]))
  const admin = await connectPeer(port, 'admin')
  const topics = [{ name: TOPIC, numPartitions: PARTITIONS, replicationFactor: 1, assignments: [], configs: [] }]
  await admin.send(CreateTopics, 5, { topics, timeoutMs: 10_000 })
  admin.close()

  let round = 0
  context.defer(() =>
    console.log(
      `${round} rounds ran, with ${acknowledged()} records. To repeat them: --seed ${random.seed} --rounds ${round}`,
    ),
  )
  await step(context, 'the broker runs until each kill, and starts again', async () => {
    while (round < rounds && (round === 0 || !isTimeOver(flags.minutes))) {
      round++
      let isOver = false
      const load = [
        ...writers.map(writer => writer.run(port, () => isOver)),
        commitOffsets(port, random, () => isOver),
        createTopic(port, `created-${round}`),
      ]
      // The other rounds may kill a broker that has not yet answered. On a busy machine, they acknowledge nothing.
      if (round % 2 === 1) await untilProgress(broker, writers)
      await pause(LOAD_MS_MIN + random.below(LOAD_MS_SPREAD))
      broker.program.assertRunning()
      await (stalling === null ? kill() : stalling.killDuringStall(acknowledged, kill))
      isOver = true
      await Promise.all(load)
      broker = await startFor(round + 1)
      if (round % 20 === 0) console.log(`round ${round}: ${acknowledged()} acknowledged`)
    }
  })
  await checkState(context, broker, writers)
  if (stalling === null) return
  await check(context, 'kills meet writes that wait for the disk', () => {
    assert.ok(stalling.blockedKills > 0, 'no stall has blocked a write')
    return `${stalling.blockedKills} kills`
  })
}

async function checkState(context: SuiteContext, broker: TestNode, writers: readonly PartitionWriters[]) {
  const reader = await connectPeer(broker.port, 'checker')
  await check(context, 'all created topics exist', () => expectTopics(reader))
  await check(context, 'the committed offset is kept', () => expectOffset(reader))
  for (const [partition, writer] of writers.entries()) {
    await check(context, `partition ${partition} has every acknowledged record`, () => writer.verify(reader))
  }
  reader.close()
  await check(context, 'the clients get no unexpected error', () => expectNoFailure(writers))
  await check(context, 'the broker ends with status 0 after SIGTERM', async () => assert.equal(await broker.end(), 0))
}

await defineSuite({
  about: `Kills a broker with SIGKILL under load and restarts it with the same files, again and again. At the end, every
acknowledged record must be at its offset, records of idempotent producers must be there once and in order, and all
committed offsets and created topics must exist.`,
  flags: FLAGS,
  run: (context, { flags }) => crashAndCheck(context, flags),
})('npm run crash --', process.argv.slice(2))
