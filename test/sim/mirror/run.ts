import { compressWithoutThreads } from '../backup/world.js'
import { Violation } from '../checkers/history.js'
import { runWorld } from '../life-cycle.js'
import type { World } from '../world.js'
import { GroupComparison, readOffsets, type TargetOffsets } from './compare-groups.js'
import { TopicComparison } from './compare-topics.js'
import { Consumer } from './consumer.js'
import { Mirrors } from './mirrors.js'
import { MirrorOperator } from './operator.js'
import { drawEpisode, type Episode } from './plan.js'
import { Producers } from './producers.js'
import { Promises } from './promises.js'
import { runRestore } from './restore.js'
import { Source } from './source.js'
import { prepareStagedMove, StagedMove } from './staged.js'
import { expectGroupsAheadListed } from './trial.js'
import { MirrorWorld } from './world.js'
import { WriteChecker } from './writes.js'

interface RunOptions {
  readonly episode?: Episode | undefined
  /** Gets the lines of the trace. */
  readonly echo?: ((line: string) => void) | null
  readonly debug?: boolean | undefined
}

/** Only one seed may run at a time, because it replaces the clock of the process. */
export async function runSeed(seed: number, options: RunOptions = {}): Promise<World> {
  const { episode = drawEpisode(seed), echo = null, debug = false } = options
  if (episode === 'stages') await prepareStagedMove()
  const world = new MirrorWorld(seed, debug, episode)
  world.target.scheduler.echo = echo
  const run = () => {
    if (episode === 'stages') return new StagedMove(world).run()
    return episode === 'restore' ? runRestore(world) : runPhases(world)
  }
  const undo = compressWithoutThreads()
  await runWorld(world.target, () => ({ run }), { timerOwner: () => world.target.scheduler.current })
  undo()
  return world.target
}

async function runPhases(world: MirrorWorld): Promise<void> {
  const source = new Source(world)
  const writes = new WriteChecker(world)
  const mirrors = new Mirrors(world, source)
  const operator = new MirrorOperator(world, source, mirrors)
  await source.activity.pass(5000, world.mirrorPlan.pastSteps)
  await world.startTarget()
  const producers = new Producers(world)
  const follower = new Consumer(world, 'follower')
  const final = new Consumer(world, 'final')

  void source.run()
  await Promise.all([operator.run(), producers.tryEarly(), follower.follow(() => world.promotedMs < Infinity)])

  world.target.note('sim', 'final checks')
  await world.expectSoon(() => world.target.replicas.expectSameLogs())
  writes.expectNoneAfterPromotion()
  await final.readAll()
  const offsets = await readOffsets(world, source)
  expectWithinRecords(world, offsets, final)
  const promises = new Promises(world, source, mirrors.results[0]!, operator.promotingMs)
  const topics = new TopicComparison(world, source, promises)
  const groups = new GroupComparison(offsets, topics, promises)
  topics.expectNothingWrong(final, follower)
  if (!promises.isStateDamaged) {
    promises.expectHonest()
    groups.showTransactions()
    topics.expectNothingMissing()
    if (promises.hasGroups) groups.expectSame()
    if (promises.hasGroups) expectGroupsAheadListed(world, mirrors.results[0]!, offsets)
    if (world.mirrorPlan.ending === 'planned') topics.expectSameSettings()
  }

  world.target.note('sim', 'the producers move to the target')
  await producers.expectAccepted(final)
  await world.expectSoon(() => world.target.replicas.expectSameLogs())
  for (const [what, times] of source.cluster.world.counts) world.target.coverage.count(what, times)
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
