/** The table of faults. When a function resolves, its fault has ended completely. */
import { setTimeout as pause } from 'node:timers/promises'
import { AddRaftVoter } from '#protocol/messages/add-raft-voter.js'
import { RemoveRaftVoter } from '#protocol/messages/remove-raft-voter.js'
import { CLOUD_VOLUME, type SlowDisk } from '../support/slow/disk.js'
import { RefusedError } from './cluster-client.js'
import { type Node, SESSION_TIMEOUT_MS } from './nodes.js'
import type { Party } from './proxy.js'
import { calm, controllerId, lead, nodeOf, otherNodes, type Scene, someLeader } from './scene.js'

export interface Fault {
  readonly name: string
  readonly about: string
  /** Prepares the fault and chooses its nodes. */
  readonly choose: (scene: Scene) => Promise<readonly Node[]>
  /** Resolves with a description of the random choices. */
  readonly run: (scene: Scene, nodes: readonly Node[]) => Promise<string>
  /** Why the fault is not possible on this machine. */
  readonly impossible?: (scene: Scene) => string | null
  /** How often it happens while a fault without a weight happens once. */
  readonly weight?: number
}

const VOTER_MS_MAX = 60_000

/** Waits for a random time between two limits, ms. */
async function hold(scene: Scene, from: number, to: number): Promise<string> {
  const ms = from + scene.random.below(to - from + 1)
  await pause(ms)
  return `${ms} ms`
}

const anyNode = async (scene: Scene): Promise<readonly Node[]> => [scene.random.pick(scene.nodes)]
const aLeader = async (scene: Scene): Promise<readonly Node[]> => [await someLeader(scene)]
const allNodes = async (scene: Scene): Promise<readonly Node[]> => scene.nodes

/** The active controller, after its partitions of the exact topic were moved away. */
async function controllerAlone(scene: Scene): Promise<readonly Node[]> {
  const id = await controllerId(scene)
  const others = otherNodes(scene, id)
  await lead(
    scene,
    others.map(node => node.id),
  )
  return [nodeOf(scene, await controllerId(scene))]
}

/** The active controller, which also leads partitions of the exact topic. */
async function controllerAndLeader(scene: Scene): Promise<readonly Node[]> {
  await lead(
    scene,
    scene.nodes.map(node => node.id),
  )
  return [nodeOf(scene, await controllerId(scene))]
}

async function killAndStart(scene: Scene, [node]: readonly Node[]): Promise<string> {
  await node!.kill()
  const held = await hold(scene, 200, 4000)
  await node!.start()
  return `for ${held}`
}

async function restart(scene: Scene, [node]: readonly Node[]): Promise<string> {
  await node!.stop()
  const held = await hold(scene, 0, 1500)
  await node!.start()
  return `for ${held}`
}

async function rolling(scene: Scene, nodes: readonly Node[]): Promise<string> {
  for (const node of nodes) {
    await restart(scene, [node])
    await calm(scene)
  }
  return 'all nodes'
}

async function killAll(scene: Scene, nodes: readonly Node[]): Promise<string> {
  await Promise.all(nodes.map(node => node.kill()))
  const held = await hold(scene, 0, 1000)
  await Promise.all(nodes.map(node => node.start()))
  return `for ${held}`
}

async function restartAll(scene: Scene, nodes: readonly Node[]): Promise<string> {
  await Promise.all(nodes.map(node => node.stop()))
  const held = await hold(scene, 0, 1000)
  await Promise.all(nodes.map(node => node.start()))
  return `for ${held}`
}

async function killWhileStarting(scene: Scene, [node]: readonly Node[]): Promise<string> {
  const times: string[] = []
  await node!.kill()
  for (let i = 0; i < 3; i++) {
    const started = node!.start().catch(() => {})
    times.push(await hold(scene, 50, 1200))
    await node!.kill()
    await started
  }
  await node!.start()
  return `after ${times.join(', ')}`
}

/**
 * After a crash of all nodes, one is started alone and stopped while it waits for the others. It has not opened its
 * logs, so it must not mark them as cleanly closed.
 */
async function stopWhileStarting(scene: Scene, nodes: readonly Node[]): Promise<string> {
  await Promise.all(nodes.map(node => node.kill()))
  const alone = scene.random.pick(nodes)
  const started = alone.start().catch(() => {})
  const held = await hold(scene, 500, 2500)
  await alone.stop()
  await started
  await Promise.all(nodes.map(node => node.start()))
  return `node ${alone.id} alone for ${held}`
}

function freezeFor(from: number, to: number): Fault['run'] {
  return async (scene, [node]) => {
    node!.freeze()
    const held = await hold(scene, from, to)
    node!.thaw()
    return `for ${held}`
  }
}

/** Cuts links for a while. Then the data that was held back is delivered, or its connections are broken. */
async function cut(
  scene: Scene,
  ways: readonly (readonly [Party, Party])[],
  from: number,
  to: number,
): Promise<string> {
  const { proxy, random } = scene
  for (const [source, target] of ways) proxy.set(source, target, { isCut: true })
  const held = await hold(scene, from, to)
  const isReset = random.below(2) === 0
  const isCut = (a: Party, b: Party) =>
    ways.some(([source, target]) => (source === a && target === b) || (source === b && target === a))
  if (isReset) proxy.reset(isCut)
  proxy.heal()
  return `for ${held}, then ${isReset ? 'broken' : 'delivered'}`
}

function bothWays(node: Node, others: readonly Party[]): readonly (readonly [Party, Party])[] {
  return others.flatMap(other => [[node.id, other] as const, [other, node.id] as const])
}

const idsBut = (scene: Scene, node: Node): readonly Party[] => otherNodes(scene, node.id).map(({ id }) => id)

async function cutOneWay(scene: Scene, [node]: readonly Node[]): Promise<string> {
  const isOutward = scene.random.below(2) === 0
  const ways = idsBut(scene, node!).map(other =>
    isOutward ? ([node!.id, other] as const) : ([other, node!.id] as const),
  )
  return `${isOutward ? 'from' : 'to'} it, ${await cut(scene, ways, 2000, 6000)}`
}

async function cutPair(scene: Scene, [node]: readonly Node[]): Promise<string> {
  const other = scene.random.pick(idsBut(scene, node!))
  return `from node ${other}, ${await cut(scene, bothWays(node!, [other]), 2000, 6000)}`
}

async function reset(scene: Scene, [node]: readonly Node[]): Promise<string> {
  const times = 1 + scene.random.below(5)
  let broken = 0
  for (let i = 0; i < times; i++) {
    broken += scene.proxy.reset((from, to) => from === node!.id || to === node!.id)
    await hold(scene, 50, 1000)
  }
  return `${times} times, ${broken} connections`
}

async function slow(scene: Scene, [node]: readonly Node[]): Promise<string> {
  const delayMs = 10 + scene.random.below(140)
  for (const [from, to] of bothWays(node!, [...idsBut(scene, node!), 'clients'])) scene.proxy.set(from, to, { delayMs })
  const held = await hold(scene, 3000, 6000)
  scene.proxy.heal()
  return `by ${delayMs} ms for ${held}`
}

async function fullDisk(scene: Scene, [node]: readonly Node[]): Promise<string> {
  const disk = scene.disks[scene.nodes.indexOf(node!)]!
  node!.process.mayEnd = true
  disk.fill()
  const held = await hold(scene, 4000, 8000)
  const ended = !node!.process.isRunning
  disk.free()
  // As in Kafka, a failed log directory stays offline until the next start.
  if (!ended) await node!.kill()
  await node!.start()
  return `for ${held}, the process ${ended ? 'ended' : 'went on'}`
}

const slowDiskOf = (scene: Scene, node: Node): SlowDisk => scene.slowDisks[scene.nodes.indexOf(node)]!

async function throttleDisk(scene: Scene, [node]: readonly Node[]): Promise<string> {
  const disk = slowDiskOf(scene, node!)
  const latencyMs = 20 + scene.random.below(480)
  await disk.throttle({ latencyMs, megabytesPerSecond: 1, iops: 100 })
  const held = await hold(scene, 3000, 8000)
  await disk.throttle(CLOUD_VOLUME)
  return `by ${latencyMs} ms for ${held}`
}

async function stallDisks(scene: Scene, nodes: readonly Node[]): Promise<string> {
  const stall = async (node: Node) => {
    await slowDiskOf(scene, node).stall()
    const held = await hold(scene, 1000, 10_000)
    await slowDiskOf(scene, node).resume()
    return held
  }
  return `for ${(await Promise.all(nodes.map(stall))).join(', ')}`
}

async function killStalled(scene: Scene, nodes: readonly Node[]): Promise<string> {
  const disks = nodes.map(node => slowDiskOf(scene, node))
  await Promise.all(disks.map(disk => disk.stall()))
  const held = await hold(scene, 1000, 7000)
  // A process cannot end before its device has answered.
  await Promise.all([...nodes.map(node => node.kill()), ...disks.map(disk => disk.resume())])
  await Promise.all(nodes.map(node => node.start()))
  return `after ${held}`
}

async function replaceVoter(scene: Scene, [node]: readonly Node[]): Promise<string> {
  const { client, clusterId, random } = scene
  const voterId = node!.id
  const voterDirectoryId = node!.process.readMeta('directory.id')
  const isKilledFirst = random.below(2) === 0
  const addresses = otherNodes(scene, voterId)
  const ask = async (what: string, request: () => Promise<{ errorCode: number; errorMessage: string | null }>) => {
    await client.until(what, VOTER_MS_MAX, async () => {
      const { errorCode, errorMessage } = await request()
      const [DUPLICATE_VOTER, VOTER_NOT_FOUND] = [126, 127]
      // The response to an earlier request may have been lost.
      if (errorCode !== 0 && errorCode !== DUPLICATE_VOTER && errorCode !== VOTER_NOT_FOUND) {
        throw new RefusedError(what, errorCode, errorMessage)
      }
      return true
    })
  }
  if (isKilledFirst) await node!.kill()
  await ask('RemoveRaftVoter', () => client.ask(RemoveRaftVoter, 0, { clusterId, voterId, voterDirectoryId }))
  if (!isKilledFirst) await node!.kill()
  node!.process.wipe()
  await node!.process.format(clusterId, ['--no-initial-controllers'])
  const held = await hold(scene, 0, 2000)
  await node!.start()
  const added = {
    clusterId,
    timeoutMs: 10_000,
    voterId,
    voterDirectoryId: node!.process.readMeta('directory.id'),
    listeners: [node!.controllerEndpoint],
  }
  await ask('AddRaftVoter', () => client.ask(AddRaftVoter, 0, added))
  const order = isKilledFirst ? 'killed, then removed' : 'removed, then killed'
  return `${order}, empty after ${held}, beside ${addresses.map(({ id }) => id).join(' and ')}`
}

/** Several faults in quick succession, without losing a disk. */
async function storm(scene: Scene, nodes: readonly Node[]): Promise<string> {
  const { random, proxy } = scene
  const until = performance.now() + 10_000
  const done: string[] = []
  while (performance.now() < until) {
    const node = random.pick(nodes)
    const what = random.pick(['kill', 'freeze', 'cut', 'reset', 'restart'])
    done.push(`${what} ${node.id}`)
    if (what === 'kill') await node.kill()
    else if (what === 'restart' && node.process.isRunning && !node.isFrozen) await node.stop()
    else if (what === 'freeze') node.freeze()
    else if (what === 'cut') for (const way of bothWays(node, [random.pick(idsBut(scene, node))])) cutWay(scene, way)
    else if (what === 'reset') proxy.reset((from, to) => from === node.id || to === node.id)
    await hold(scene, 100, 1500)
    const back = random.pick(nodes)
    if (back.isFrozen) back.thaw()
    else if (!back.process.isRunning) void back.start().catch(() => {})
    if (random.below(3) === 0) proxy.heal()
  }
  proxy.heal()
  for (const node of nodes) if (node.isFrozen) node.thaw()
  await Promise.all(nodes.map(node => (node.process.isRunning ? node.untilAnswers() : node.start())))
  return done.join(', ')
}

function cutWay({ proxy }: Scene, [from, to]: readonly [Party, Party]): void {
  proxy.set(from, to, { isCut: true })
}

const frozenLong = freezeFor(SESSION_TIMEOUT_MS + 1000, SESSION_TIMEOUT_MS + 3000)

/** A run with slow disks is mostly about them. */
const ON_SLOW_DISKS: Pick<Fault, 'impossible' | 'weight'> = {
  impossible: ({ slowDisks }) => (slowDisks.length > 0 ? null : 'it needs --slow-disk'),
  weight: 3,
}

export const FAULTS: readonly Fault[] = [
  { name: 'restart-leader', about: 'SIGTERM to a leader, then restart', choose: aLeader, run: restart },
  {
    name: 'kill-leader',
    about: 'kill -9 of a leader that is not the active controller',
    choose: aLeader,
    run: killAndStart,
  },
  {
    name: 'kill-controller',
    about: 'kill -9 of the active controller, which leads no partition',
    choose: controllerAlone,
    run: killAndStart,
  },
  {
    name: 'kill-both',
    about: 'kill -9 of the active controller, which also leads partitions',
    choose: controllerAndLeader,
    run: killAndStart,
  },
  {
    name: 'freeze-leader',
    about: 'SIGSTOP of a leader for longer than its session timeout',
    choose: aLeader,
    run: frozenLong,
  },
  {
    name: 'freeze-controller',
    about: 'SIGSTOP of the active controller',
    choose: controllerAndLeader,
    run: frozenLong,
  },
  { name: 'freeze-short', about: 'SIGSTOP for a moment', choose: anyNode, run: freezeFor(200, 1800) },
  {
    name: 'cut-leader',
    about: 'a leader without network',
    choose: aLeader,
    run: (scene, [node]) =>
      cut(scene, bothWays(node!, [...idsBut(scene, node!), 'clients']), SESSION_TIMEOUT_MS + 500, 6000),
  },
  { name: 'cut-one-way', about: 'a node that can only send or only receive', choose: anyNode, run: cutOneWay },
  { name: 'cut-pair', about: 'two nodes that cannot reach each other', choose: anyNode, run: cutPair },
  {
    name: 'cut-clients',
    about: 'a node that clients cannot reach',
    choose: aLeader,
    run: (scene, [node]) => cut(scene, bothWays(node!, ['clients']), 1000, 4000),
  },
  { name: 'reset', about: 'resets all connections of a node', choose: anyNode, run: reset },
  { name: 'slow', about: 'a node with slow links', choose: anyNode, run: slow },
  {
    name: 'full-disk',
    about: 'a node with a full disk',
    choose: aLeader,
    run: fullDisk,
    impossible: ({ disks }) => (disks.length > 0 ? null : 'it needs root and tmpfs, and no --slow-disk'),
  },
  { name: 'slow-disk', about: 'a disk that is very slow', choose: anyNode, run: throttleDisk, ...ON_SLOW_DISKS },
  { name: 'stall-disk', about: 'a disk that does nothing', choose: anyNode, run: stallDisks, ...ON_SLOW_DISKS },
  { name: 'stall-all', about: 'the disks of all nodes stall', choose: allNodes, run: stallDisks, ...ON_SLOW_DISKS },
  {
    name: 'kill-stalled',
    about: 'kill -9 of a node whose disk stalls',
    choose: anyNode,
    run: killStalled,
    ...ON_SLOW_DISKS,
  },
  {
    name: 'kill-all-stalled',
    about: 'kill -9 of all nodes while their disks stall',
    choose: allNodes,
    run: killStalled,
    ...ON_SLOW_DISKS,
  },
  { name: 'rolling', about: 'SIGTERM to all nodes, one by one', choose: allNodes, run: rolling },
  {
    name: 'replace-voter',
    about: 'a voter is removed, loses its disk and is added again',
    choose: anyNode,
    run: replaceVoter,
  },
  { name: 'kill-starting', about: 'kill -9 of a starting node', choose: anyNode, run: killWhileStarting },
  {
    name: 'stop-starting',
    about: 'SIGTERM to a node that waits for the quorum after a crash of all nodes',
    choose: allNodes,
    run: stopWhileStarting,
  },
  { name: 'kill-all', about: 'kill -9 of all nodes at once', choose: allNodes, run: killAll },
  { name: 'restart-all', about: 'SIGTERM to all nodes at once', choose: allNodes, run: restartAll },
  { name: 'storm', about: 'many faults within ten seconds', choose: allNodes, run: storm },
]
