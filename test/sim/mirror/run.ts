import { loadCompression } from '#protocol/records/compression/compression.js'
import type { SavedOffset } from '#src/tools/backup/format/manifest.js'
import { readTargetOffsets } from '#src/tools/transfer/group-offsets.js'
import type { SourceGroup } from '../backup/source/cluster.js'
import { Violation } from '../checkers/history.js'
import { runWorld, startNodes } from '../life-cycle.js'
import { Command } from './command.js'
import { GroupComparison, type TargetOffsets } from './compare-groups.js'
import { TopicComparison } from './compare-topics.js'
import { Consumer } from './consumer.js'
import { Mirrors } from './mirrors.js'
import { MirrorOperator } from './operator.js'
import { Producers } from './producers.js'
import { Promises } from './promises.js'
import { Source } from './source.js'
import { MirrorWorld } from './world.js'
import { WriteChecker } from './writes.js'

interface RunOptions {
  /** Gets the lines of the trace. */
  readonly echo?: ((line: string) => void) | null
  readonly debug?: boolean | undefined
}

/** Only one seed may run at a time, because it replaces the clock of the process. */
export async function runSeed(seed: number, { echo = null, debug = false }: RunOptions = {}): Promise<MirrorWorld> {
  // A mirror loads this codec, which takes real time only once.
  await loadCompression('zstd').catch(() => {})
  const world = new MirrorWorld(seed, debug)
  world.scheduler.echo = echo
  await runWorld(world, () => ({ run: () => runPhases(world) }), { timerOwner: () => world.scheduler.current })
  return world
}

async function runPhases(world: MirrorWorld): Promise<void> {
  const source = new Source(world)
  const writes = new WriteChecker(world)
  const mirrors = new Mirrors(world, source)
  const operator = new MirrorOperator(world, source, mirrors)
  await source.activity.pass(5000, world.mirrorPlan.pastSteps)
  startNodes(world, false)
  const producers = new Producers(world)
  const follower = new Consumer(world, 'follower')
  const final = new Consumer(world, 'final')

  await world.expectSoon(() => (world.nodes.every(({ state }) => state === 'up') ? null : 'the target has not started'))
  void source.run()
  await Promise.all([operator.run(), producers.tryEarly(), follower.follow(() => world.promotedMs < Infinity)])

  world.note('sim', 'final checks')
  await world.expectSoon(() => world.replicas.expectSameLogs())
  writes.expectNoneAfterPromotion()
  await final.readAll()
  const offsets = await readOffsets(world, source)
  expectWithinRecords(world, offsets, final)
  const promises = new Promises(world, source, mirrors.results[0]!, operator.promotingMs)
  const topics = new TopicComparison(world, source, promises)
  const groups = new GroupComparison(offsets, topics, promises)
  topics.expectNothingWrong(final, follower)
  if (!promises.isStateDamaged) {
    groups.showTransactions()
    topics.expectNothingMissing()
    if (promises.hasGroups) groups.expectSame()
    if (world.mirrorPlan.ending === 'planned') topics.expectSameSettings()
  }

  world.note('sim', 'the producers move to the target')
  await producers.expectAccepted(final)
  await world.expectSoon(() => world.replicas.expectSameLogs())
  for (const [what, times] of source.cluster.world.counts) world.coverage.count(what, times)
}

async function readOffsets(world: MirrorWorld, { cluster }: Source): Promise<TargetOffsets> {
  const offsets = new Map<SourceGroup, SavedOffset[]>()
  const command = new Command(world, 'groups', async ({ target }) => {
    for (const group of cluster.userGroups) {
      const { id, type } = group
      if (type !== null) offsets.set(group, await readTargetOffsets(target, { id, type }))
    }
  })
  await world.expectSoon(() => (command.outcome === 'done' ? null : `groups cannot be read: ${command.outcome}`))
  return offsets
}

function expectWithinRecords(world: MirrorWorld, offsets: TargetOffsets, final: Consumer): void {
  for (const one of world.partitions.filter(({ name }) => !world.isDamaged(name))) {
    const { end } = final.reading(one)
    for (const [{ id }, own] of offsets) {
      const { offset = 0 } =
        own.find(({ topic, partition }) => topic === one.topic && partition === one.partition) ?? {}
      if (offset > end)
        throw new Violation(`groups stay within the records: ${id} has ${one.name} at ${offset} of ${end}`)
    }
  }
}
