/** Starts and ends a world with real nodes. */
import { listFiles } from './disk-files.js'
import { CLUSTER_ID, SimNode } from './node.js'
import { simulateTimeAndRandomness } from './operator/ambient.js'
import type { Owner } from './scheduler.js'
import type { World } from './world.js'

interface WorldOptions {
  /** Called with every file of every node if the run fails. */
  readonly dump?: ((path: string, content: Buffer) => void) | undefined
  /** The process to which a new timer of a command belongs. */
  readonly timerOwner?: () => Owner | null
}

/** The current run, which handles unhandled rejections. */
let worldNow: World | null = null
process.on('unhandledRejection', error => {
  if (worldNow === null) throw error
  worldNow.onUncaught(worldNow.scheduler.current, error)
})

/** Runs the phases in virtual time, until they end or something fails. Never rejects: the world keeps the failure. */
export async function runWorld(
  world: World,
  createPhases: () => { run(): Promise<void> },
  options: WorldOptions,
): Promise<void> {
  worldNow = world
  const restorers = [
    simulateTimeAndRandomness(world, options.timerOwner),
    world.losses.watchLeaders(),
    world.boundary.watchRefetches(),
  ]
  try {
    let isDone = false
    const phases = createPhases()
    world.scheduler.at(0, null, 'begin', () => {
      phases.run().then(
        () => {
          isDone = true
        },
        error => world.onUncaught(null, error),
      )
    })
    await world.scheduler.run(() => isDone || world.failure !== null)
  } catch (error) {
    world.fail(error as Error)
  }
  world.isOver = true
  if (world.failure !== null && options.dump !== undefined) dumpDisks(world, options.dump)
  for (const node of world.nodes) node.kill()
  // Let pending work finish before the next run.
  await new Promise<void>(resolve => setImmediate(resolve))
  await new Promise<void>(resolve => setImmediate(resolve))
  for (const restore of restorers) restore()
  worldNow = null
}

function dumpDisks(world: World, dump: (path: string, content: Buffer) => void): void {
  for (const { disk, hostName } of world.nodes) {
    for (const [path, content] of listFiles(disk)) dump(`${hostName}${path}`, content)
  }
}

/** Starts the nodes of the plan. With `formatsAtStart`, they format their directories as `ottla start` does. */
export function startNodes(world: World, formatsAtStart: boolean): void {
  const { plan } = world
  const ids = plan.controllerIds ?? Array.from({ length: plan.nodes }, (_, i) => i + 1)
  const quorum =
    plan.initialVoters === null
      ? (['controller.quorum.voters', ids.map(id => `${id}@node${id}:9093`).join(',')] as const)
      : (['controller.quorum.bootstrap.servers', ids.map(id => `node${id}:9093`).join(',')] as const)
  const random = world.randomOf('directories')
  const voterIds = ids.slice(0, plan.initialVoters ?? ids.length)
  const initial = voterIds.map(id => `${id}@node${id}:9093:${random.uuid()}`)
  const lastBroker = plan.balance?.lastNode ?? plan.nodes
  for (let id = 1; id <= Math.max(lastBroker, ...ids); id++) {
    const listenerByRole = new Map<string, string>()
    if (id <= lastBroker) listenerByRole.set('broker', `PLAINTEXT://node${id}:9092`)
    if (ids.includes(id)) listenerByRole.set('controller', `CONTROLLER://node${id}:9093`)
    const node = new SimNode(
      world,
      id,
      new Map([
        ['process.roles', [...listenerByRole.keys()].join(',')],
        ['node.id', String(id)],
        quorum,
        ['listeners', [...listenerByRole.values()].join(',')],
        ['inter.broker.listener.name', 'PLAINTEXT'],
        ['controller.listener.names', 'CONTROLLER'],
        ['log.dirs', plan.directories.join(',')],
        ...(plan.metadataDirectory === plan.directories[0]
          ? []
          : [['metadata.log.dir', plan.metadataDirectory] as const]),
        ...(plan.racks > 0 ? [['broker.rack', `rack${id % plan.racks}`] as const] : []),
        ['log.dir.io.mode', plan.io?.nodes[id - 1]?.mode ?? 'inline'],
        ...plan.options,
      ]),
    )
    world.nodes.push(node)
    if (formatsAtStart) node.clusterIdChoice = { [world.seed % 3 === 0 ? 'assumed' : 'given']: CLUSTER_ID }
    if (plan.initialVoters === null) {
      if (node.clusterIdChoice === null) node.format(CLUSTER_ID, { kind: 'static' })
    } else if (!voterIds.includes(id)) node.format(CLUSTER_ID, { kind: 'noInitialControllers' })
    else node.format(CLUSTER_ID, { kind: 'initialControllers', voters: initial.join(',') })
    node.isAway = plan.balance?.lateNodes.includes(id) ?? false
    node.start()
  }
  world.truth.setVoters(world.nodes.filter(({ id }) => voterIds.includes(id)))
}
