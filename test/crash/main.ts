/**
 * npm run crash -- [--rounds 100] [--seed S] [--mode inline|adaptive|queued] [--slow-disk]
 * Kills a broker with SIGKILL under load and restarts it with the same files, again and again. At the end, every
 * acknowledged record must be at its offset, records of idempotent producers must be there once and in order, and all
 * committed offsets and created topics must exist.
 *
 * The rounds take turns with the values of log.dir.io.mode, unless --mode chooses one. With --slow-disk, which needs root,
 * the disk stalls before each kill until writes wait for it.
 */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { CreateTopics } from '#protocol/messages/create-topics.js'
import { FindCoordinator } from '#protocol/messages/find-coordinator.js'
import { Metadata } from '#protocol/messages/metadata.js'
import { OffsetCommit } from '#protocol/messages/offset-commit.js'
import { OffsetFetch } from '#protocol/messages/offset-fetch.js'
import type { Peer } from '#src/peers/peer.js'
import { freePort } from '../harness/ports.js'
import { IO_MODES, ioModeOf } from '../support/disks/io-modes.js'
import { SeededRandom, testSeed } from '../support/random.js'
import { type SpawnedBroker, spawnBroker } from '../support/spawned-broker.js'
import { checkPartition } from './checker.js'
import { StalledKills } from './stalled-kills.js'
import { connectPeer, NumberedWriter } from './writer.js'

const { values: options } = parseArgs({
  options: {
    rounds: { type: 'string', default: '100' },
    seed: { type: 'string', default: String(testSeed()) },
    mode: { type: 'string' },
    'slow-disk': { type: 'boolean', default: false },
  },
})
const rounds = Number(options.rounds)
const modes = options.mode === undefined ? IO_MODES : [ioModeOf(options.mode)]
const random = new SeededRandom(Number(options.seed))
const below = (bound: number) => random.below(bound)

const TOPIC = 'crash'
const PARTITIONS = 4
const LOAD_MS_MIN = 50
const LOAD_MS_SPREAD = 350
/** Small segments, so that the test includes rolling and producer snapshots. */
const OVERRIDES = { 'log.segment.bytes': String(1 << 20), 'num.partitions': '1', 'offsets.topic.num.partitions': '2' }

const failures: string[] = []
let committed = -1
const topicsCreated: string[] = []

/** Commits increasing offsets for one group and remembers the last acknowledged one. */
async function commitOffsets(port: number, isOver: () => boolean): Promise<void> {
  const peer = await connectPeer(port, 'committer').catch(() => null)
  if (peer === null) return
  try {
    await peer.send(FindCoordinator, 3, { key: 'crash-group', keyType: 0 })
    while (!isOver()) {
      const offset = committed + 1 + below(3)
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
      else if (code !== 14 && code !== 15 && code !== 16) failures.push(`OffsetCommit returned ${code}`)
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

async function checkMetadata(peer: Peer): Promise<void> {
  const response = await peer.send(Metadata, 9, { topics: null, allowAutoTopicCreation: false })
  const known = new Set(response.topics.map(topic => topic.name))
  for (const name of topicsCreated) if (!known.has(name)) failures.push(`topic ${name} is lost`)
  if (committed < 0) return
  const topics = [{ name: TOPIC, partitionIndexes: [0] }]
  for (;;) {
    const offsets = await peer.send(OffsetFetch, 7, { groupId: 'crash-group', topics, requireStable: false })
    if (offsets.errorCode === 14) continue
    const partition = offsets.topics[0]?.partitions[0]
    if (partition === undefined || partition.committedOffset < committed) {
      failures.push(`group offset ${committed} was acknowledged, ${partition?.committedOffset} is there`)
    }
    return
  }
}

async function oneRound(broker: SpawnedBroker, writers: readonly NumberedWriter[], round: number): Promise<void> {
  let over = false
  const isOver = () => over
  const load = [
    ...writers.map(writer => writer.run(broker.port, isOver)),
    commitOffsets(broker.port, isOver),
    createTopic(broker.port, `created-${round}`),
  ]
  await new Promise(resolve => setTimeout(resolve, LOAD_MS_MIN + below(LOAD_MS_SPREAD)))
  if (!broker.isRunning()) failures.push(`round ${round}: the broker ended by itself: ${broker.output()}`)
  const kill = () => broker.stop('SIGKILL')
  await (stalling === null ? kill() : stalling.killDuringStall(acknowledged, kill))
  over = true
  await Promise.all(load)
}

const stalling = options['slow-disk'] ? await StalledKills.create() : null
const folder = mkdtempSync(join(stalling?.disk.path ?? tmpdir(), 'ottla-crash-'))
const data = join(folder, 'data')
const port = await freePort()
console.log(`seed ${random.seed}, ${rounds} rounds, ${modes.join(', ')}`)
const writers = Array.from(
  { length: PARTITIONS * 2 },
  (_, index) =>
    new NumberedWriter(
      `${index < PARTITIONS ? 'idempotent' : 'plain'}-${index}`,
      TOPIC,
      index % PARTITIONS,
      index < PARTITIONS,
      below,
    ),
)
const acknowledged = () => writers.reduce((sum, writer) => sum + writer.acknowledged.length, 0)
// The mode changes with every round, and every third time by two steps, so that each mode recovers after each other one.
const modeOf = (round: number) => modes[(round + Math.floor(round / 3)) % modes.length]!
const startFor = (round: number) =>
  spawnBroker({ port, data, overrides: { ...OVERRIDES, 'log.dir.io.mode': modeOf(round) } })
let broker = await startFor(1)
// The slow disk removes itself when this process exits, but only a broker that has ended lets go of it.
process.once('exit', () => broker.process.kill('SIGKILL'))
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.once(signal, () => process.exit(130))
try {
  const peer = await connectPeer(port, 'admin')
  const topics = [{ name: TOPIC, numPartitions: PARTITIONS, replicationFactor: 1, assignments: [], configs: [] }]
  await peer.send(CreateTopics, 5, { topics, timeoutMs: 10_000 })
  peer.close()
  for (let round = 1; round <= rounds; round++) {
    await oneRound(broker, writers, round)
    broker = await startFor(round + 1)
    if (round % 20 === 0) console.log(`round ${round}: ${acknowledged()} acknowledged`)
  }
  const reader = await connectPeer(port, 'checker')
  await checkMetadata(reader)
  for (let partition = 0; partition < PARTITIONS; partition++) {
    failures.push(...(await checkPartition(reader, TOPIC, partition, writers)))
  }
  reader.close()
  for (const writer of writers) failures.push(...writer.failures)
  const code = await broker.stop()
  if (code !== 0) failures.push(`the broker ended with ${code} after SIGTERM`)
} finally {
  if (broker.isRunning()) await broker.stop('SIGKILL')
  if (stalling === null) rmSync(folder, { recursive: true, force: true })
  else await stalling.disk.close()
}
if (stalling !== null) console.log(`${stalling.blockedKills} kills met writes that waited for the disk`)
if (stalling?.blockedKills === 0) failures.push('no stall has blocked a write')
for (const failure of failures.slice(0, 20)) console.log(`FAILED: ${failure}`)
console.log(`${failures.length === 0 ? rounds : 0} passed, ${failures.length} failed`)
process.exitCode = failures.length === 0 ? 0 : 1
