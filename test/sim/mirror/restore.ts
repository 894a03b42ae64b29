/*
 * Restores a backup of the source into the running target, while the target has faults and the command is killed,
 * frozen and started twice. The result must equal a restore into stopped nodes, which the checker of backups has
 * compared with the model.
 */
import { isDeepStrictEqual } from 'node:util'
import { COPY_WRITER_OPTION } from '#src/config/copy-writer.js'
import { nameOf } from '#src/kafka-client/partitions.js'
import { REAL_TIME } from '#src/runtime/node/real-time.js'
import type { TopicRestoreJob } from '#src/tools/restore/job.js'
import { planTopicRestore } from '#src/tools/restore/plan.js'
import { restoreTopics } from '#src/tools/restore/restore-topics.js'
import { Commands } from '../backup/commands.js'
import { type Restored, restore } from '../backup/restored.js'
import { OFFSETS_TOPIC } from '../backup/source/cluster.js'
import { CALM_STORE, type SimBucket } from '../bucket.js'
import { Violation } from '../checkers/history.js'
import { SimStore } from '../object-store.js'
import { SimProcess } from '../process.js'
import { Command } from './command.js'
import { readOffsets, type TargetOffsets } from './compare-groups.js'
import { Consumer } from './consumer.js'
import { LOCAL_KEY, Producers } from './producers.js'
import { Source } from './source.js'
import { TargetFaults } from './target-faults.js'
import { LIVENESS_MS, type MirrorWorld } from './world.js'
import { WriteChecker } from './writes.js'

/** The records of these topics do not expire during a run. */
const TOPICS = ['events', 'table', 'app-changelog', 'app-repartition']

export async function runRestore(world: MirrorWorld): Promise<void> {
  const source = new Source(world)
  const bucket = await backUp(source)
  const expected = await restore(openStore(bucket, new SimProcess('checker', () => {})))
  const writes = new WriteChecker(world)
  await world.startTarget()
  const producers = new Producers(world)
  const follower = new Consumer(world, 'follower')
  const final = new Consumer(world, 'final')
  // A record that gets in too early takes the offset of a restored one, which the comparison then misses.
  world.confirmedMs = world.nowMs
  const isOver = () => {
    expectNoPartRead(world, expected, follower)
    return world.promotedMs < Infinity
  }
  await Promise.all([operate(world, bucket), producers.tryEarly(), follower.follow(isOver)])
  await world.expectSoon(() => world.target.replicas.expectSameLogs())
  writes.expectNoneAfterPromotion()
  await final.readAll()
  expectEqual(world, expected, final, await readOffsets(world, source))
  await producers.expectAccepted(final)
}

/** Takes a first and an incremental backup of the busy source. */
async function backUp(source: Source): Promise<SimBucket> {
  const { activity, cluster } = source
  const commands = new Commands(cluster)
  // No backup can be right if tombstones go within a second.
  source.setOption('table', 'delete.retention.ms', '3600000')
  for (let count = 0; count < 2; count++) {
    await activity.pass(5000, 150)
    source.heal()
    await activity.during(commands.backUp())
  }
  await cluster.world.sleep(100)
  if (cluster.world.failure !== null) throw cluster.world.failure
  return commands.bucket
}

function openStore(bucket: SimBucket, process: SimProcess): SimStore {
  return new SimStore({ bucket, process, mood: CALM_STORE, closing: new AbortController() }, '')
}

/** Repeats the command until all topics are released. */
async function operate(world: MirrorWorld, bucket: SimBucket): Promise<void> {
  const random = world.target.randomOf('restore operator')
  const faults = new TargetFaults(world.target)
  const commands: Command[] = []
  const start = () =>
    commands.push(new Command(world, `restore${commands.length}`, one => runCommand(world, bucket, one)))
  const isReleased = (name: string) =>
    world.target.truth.image.topics.byName(name) && !world.readOptions(name).has(COPY_WRITER_OPTION)
  faults.start()
  void world.sleep(world.target.plan.safetyMs).then(() => faults.heal())
  const deadlineMs = world.nowMs + LIVENESS_MS
  for (let mishaps = random.below(4); !TOPICS.every(isReleased); await world.sleep(random.below(300))) {
    if (commands.some(({ outcome }) => outcome === 'done'))
      throw new Violation('a restored topic is whole: it is still a copy')
    if (world.nowMs > deadlineMs) throw new Violation(`a restored topic is whole: ${commands.at(-1)!.outcome}`)
    start()
    const command = commands.at(-1)!
    const mishap = mishaps-- > 0 ? random.pick(['killed', 'killed', 'frozen', 'started twice'] as const) : null
    if (mishap === 'killed') command.kill(20 + random.below(80 * world.target.plan.nodes))
    if (mishap === 'frozen') command.freezesAt = () => random.below(60) === 0
    if (mishap === 'started twice') await world.sleep(random.below(500)).then(start)
    if (mishap !== null) world.count(`mishap: ${mishap}`)
    await world.expectSoon(() => (commands.some(({ isActive }) => isActive) ? 'a restore hangs' : null))
  }
  world.promotedMs = world.nowMs
  faults.heal()
  for (const command of commands) command.wake()
  await world.expectSoon(() => (commands.some(({ isActive }) => isActive) ? 'an old restore still runs' : null))
  await faults.repair()
}

async function runCommand(world: MirrorWorld, bucket: SimBucket, { target, process, signal }: Command): Promise<void> {
  const startedMs = world.nowMs
  const job: TopicRestoreJob = {
    client: target,
    store: openStore(bucket, process),
    clock: REAL_TIME,
    selection: { topics: TOPICS, exclude: [] },
    as: null,
    backup: null,
    at: null,
    replicationFactor: null,
    keepsOldRecords: false,
    restoresGroups: true,
    restoresSchemas: false,
    waitsForDeletion: false,
    bytesPerSecond: world.target.randomOf(process.name).pick([4000, Infinity]),
    signal,
    onProgress() {},
    onObstacle() {},
  }
  const plan = await planTopicRestore(job)
  world.target.note(process.name, `finds the stage '${plan.stage}'`)
  await restoreTopics(job, plan)
  if (plan.stage !== 'sealed') world.repairedMs = startedMs
}

function expectNoPartRead(world: MirrorWorld, expected: Restored, follower: Consumer): void {
  for (const one of world.partitions) {
    const { end } = world.target.losses.committedLog(one.name)
    const last = Math.max(...expected.topics.get(one.topic)!.logs[one.partition]!.rows.keys())
    if (follower.reading(one).batches.length > 0 && end <= last && !world.lostAtMs.has(one.name))
      throw new Violation(`a restored topic is whole: ${one.name} can be read, but ends at ${end}`)
  }
}

function expectEqual(world: MirrorWorld, expected: Restored, final: Consumer, offsets: TargetOffsets): void {
  const expectSame = (subject: string, found: unknown, wanted: unknown): void => {
    if (isDeepStrictEqual(found, wanted)) return
    throw new Violation(
      `a restored topic is whole: ${subject}: ${JSON.stringify(found)}, not ${JSON.stringify(wanted)}`,
    )
  }
  expectSame('partitions', world.partitions.length, TOPICS.flatMap(name => expected.topics.get(name)!.logs).length)
  for (const one of world.partitions) {
    if (world.isDamaged(one.name)) continue
    world.count('check: partition compared in full')
    const { start, rows } = expected.topics.get(one.topic)!.logs[one.partition]!
    const copy = final.reading(one)
    if (!world.mayHaveOldStarts) expectSame(`the start of ${one.name}`, copy.start, start)
    const isCompacted = world.target.logs.isCompacted(one.name)
    const [found, wanted] = [copy.rows, rows].map(all => {
      const restored = [...all.values()].filter(({ key, offset }) => key !== LOCAL_KEY && offset >= start)
      return isCompacted ? Object.fromEntries(restored.map(row => [row.key, row])) : restored
    })
    expectSame(`the records of ${one.name}`, found, wanted)
    for (const [{ id }, own] of world.isDamaged(`${OFFSETS_TOPIC}-0`) ? [] : offsets) {
      const { offset } = own.find(other => nameOf(other) === one.name) ?? {}
      expectSame(`${id} in ${one.name}`, offset, expected.groups.get(id)?.commits.get(one.name)?.offset)
    }
  }
}
