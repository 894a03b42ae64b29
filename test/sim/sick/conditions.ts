/** The lasting faults of one node or link, and the hiccups that must not be taken for one. */
import type { Millis } from '#src/runtime/ports.js'
import type { SeededRandom } from '../../support/random.js'
import type { Flow } from '../network.js'
import type { SimNode } from '../node.js'
import type { World } from '../world.js'

const BROKER_PORT = 9092
const CONTROLLER_PORT = 9093
/** A connection is idle after this time, which is longer than a fetch waits. */
const IDLE_MS = 600
/**
 * A writer gives up after one second, but a broker is sick only after a delay of two. So random delays between the two
 * can fail several writes in a row without a verdict.
 */
const SLUGGISH_PAUSE_MS = 10_000
/** The longest operation of a crawling disk. One that has begun takes its time, even if the disk is healed meanwhile. */
const CRAWL_MS_MAX = 5000

export interface Scene {
  readonly world: World
  readonly random: SeededRandom
  readonly victim: SimNode
  /** The node at the other end, if a link is sick. */
  readonly other: SimNode
  readonly durationMs: Millis
}

export interface Condition {
  /** No leader and no ISR may change. */
  readonly isHiccup?: true
  /** Either end of the link may be treated as sick. */
  readonly isLink?: true
  /** Any one of the victim's links may stall alone. Nobody can tell then which of its ends is sick. */
  readonly isErratic?: true
  /** The victim may be unable to send its clients away, so they need timeouts of their own. */
  readonly isMute?: (victim: SimNode) => boolean
  /** The controller still hears the victim, so the victim can hand over its leaderships before its session expires. */
  readonly isHeard?: true
  /** The longest pause of a writer, if the usual limit cannot hold. */
  readonly writePauseMs?: Millis
  /** How long the fault may go on after it is healed. */
  readonly lingersMs?: Millis
  /** The fault harms only brokers that sync their writes. A demotion must last as long as the fault. */
  readonly isInSyncs?: true
  /** The role that the victim must have. */
  readonly role?: 'broker' | 'controller'
  begin(scene: Scene): void
}

export const CONDITIONS: Readonly<Record<string, Condition>> = {
  'port-dropped': {
    role: 'broker',
    isHeard: true,
    begin: scene => drop(scene, flow => isInbound(scene, flow, BROKER_PORT)),
  },
  'port-refused': { role: 'broker', isHeard: true, begin: refuseBrokerPort },
  'controller-port-dropped': {
    role: 'controller',
    begin: scene => drop(scene, flow => isInbound(scene, flow, CONTROLLER_PORT)),
  },
  'controllers-unreachable': { begin: scene => drop(scene, ({ port }) => port === CONTROLLER_PORT) },
  isolated: { begin: scene => drop(scene, () => true) },
  'outbound-connections': { begin: scene => drop(scene, ({ client }) => client === scene.victim.hostName) },
  'outbound-packets': { begin: scene => drop(scene, (_flow, from) => from === scene.victim.hostName) },
  link: { isLink: true, begin: scene => drop(scene, flow => touches(flow, scene.other)) },
  'link-one-way': { isLink: true, begin: scene => drop(scene, ({ server }) => server === scene.other.hostName) },
  flapping: { begin: flap },
  'heavy-loss': {
    isErratic: true,
    writePauseMs: SLUGGISH_PAUSE_MS,
    begin: scene => drop(scene, () => scene.random.below(5) === 0),
  },
  'all-forgotten': { begin: scene => forget(peerFlows(scene)) },
  'idle-forgotten': {
    begin: scene => forget(peerFlows(scene).filter(({ activeAt }) => activeAt < scene.world.scheduler.now - IDLE_MS)),
  },
  'one-forgotten': { isLink: true, begin: forgetOne },
  vanished: { isMute: () => true, begin: vanish },
  frozen: { isMute: () => true, begin: ({ victim, durationMs }) => victim.pause(durationMs) },
  'hung-disk': {
    isHeard: true,
    isMute: appendsInline,
    begin: scene => dataDevice(scene).stall(scene.durationMs, scene.random.pick([0, 3000])),
  },
  'crawling-disk': { lingersMs: CRAWL_MS_MAX, writePauseMs: SLUGGISH_PAUSE_MS, isMute: appendsInline, begin: crawl },
  'slow-syncs': {
    role: 'broker',
    isInSyncs: true,
    lingersMs: CRAWL_MS_MAX,
    writePauseMs: SLUGGISH_PAUSE_MS,
    isMute: appendsInline,
    begin: syncSlowly,
  },
  'all-sync-slowly': { isHiccup: true, isInSyncs: true, begin: syncSlowlyEverywhere },
  'short-pauses': { isHiccup: true, begin: pauseBriefly },
  'all-paused': { isHiccup: true, writePauseMs: 5000, begin: pauseAll },
  distant: { isHiccup: true, begin: lengthenRoundTrips },
  'light-loss': { isHiccup: true, begin: loseFewPackets },
}

export const CONDITION_NAMES = Object.keys(CONDITIONS)

/** Ends the conditions that do not end by themselves. Forgotten connections stay forgotten. */
export function heal({ world }: Scene): void {
  world.network.firewall = {}
  world.network.healWays()
  for (const { devices } of world.nodes) for (const device of devices.values()) device.heal()
}

function touches({ client, server }: Flow, { hostName }: SimNode): boolean {
  return client === hostName || server === hostName
}

function isBetweenNodes({ client, server }: Flow): boolean {
  return client !== server && client.startsWith('node')
}

function isInbound({ victim }: Scene, flow: Flow, port: number): boolean {
  return isBetweenNodes(flow) && flow.server === victim.hostName && flow.port === port
}

/** Drops the matching packets between the victim and other nodes. Clients still reach every node. */
function drop({ world, victim }: Scene, matches: (flow: Flow, from: string) => boolean): void {
  world.network.firewall = {
    drops: (flow, from) => isBetweenNodes(flow) && touches(flow, victim) && matches(flow, from),
  }
}

function refuseBrokerPort(scene: Scene): void {
  const { network } = scene.world
  const refuses = (flow: Flow) => isInbound(scene, flow, BROKER_PORT)
  network.firewall = { refuses }
  for (const end of network.clientEnds) if (refuses(end.incoming.flow)) end.breakNow()
}

/** The victim's link is down for 4 seconds of every 6. */
function flap(scene: Scene): void {
  const { scheduler } = scene.world
  const startedAt = scheduler.now
  drop(scene, () => (scheduler.now - startedAt) % 6000 < 4000)
}

function peerFlows({ world, victim }: Scene): Flow[] {
  return world.network.clientEnds
    .map(end => end.incoming.flow)
    .filter(flow => isBetweenNodes(flow) && touches(flow, victim))
}

function forget(flows: readonly Flow[]): void {
  for (const flow of flows) flow.isForgotten = true
}

function forgetOne(scene: Scene): void {
  const flows = peerFlows(scene).filter(flow => touches(flow, scene.other))
  if (flows.length > 0) forget([scene.random.pick(flows)])
}

/** The machine loses its power or its cable. Either way, it closes no connection. */
function vanish({ world, victim, random, durationMs }: Scene): void {
  if (random.below(2) === 0) {
    world.network.firewall = { drops: flow => flow.client !== flow.server && touches(flow, victim) }
    return
  }
  victim.restartAt = world.scheduler.now + durationMs
  victim.powerOff()
}

/** An append on the event loop can meet the sick disk, and then the whole process stands still. */
function appendsInline({ ioMode }: SimNode): boolean {
  return ioMode !== 'queued'
}

function dataDevice({ victim }: Scene) {
  return victim.devices.get(victim.config.node.logDirs[0]!)!
}

function crawl(scene: Scene): void {
  dataDevice(scene).slowMs = scene.random.pick([1400, CRAWL_MS_MAX])
}

function syncSlowly(scene: Scene): void {
  dataDevice(scene).syncMs = scene.random.pick([2000, 4000])
}

function syncSlowlyEverywhere({ world, random }: Scene): void {
  const syncMs = random.pick([20, 200])
  for (const { devices } of world.nodes) for (const device of devices.values()) device.syncMs = syncMs
}

function pauseBriefly({ world, victim, other, random, durationMs }: Scene): void {
  for (let afterMs = 0; afterMs < durationMs; afterMs += 1500 + random.below(2000)) {
    world.scheduler.after(afterMs, null, 'fault', () => random.pick([victim, victim, other]).pause(800))
  }
}

/** The host of all nodes stands still. They wake a few milliseconds apart. */
function pauseAll({ world, random }: Scene): void {
  for (const node of world.nodes) node.pause(4000 + random.below(50))
}

function lengthenRoundTrips({ world: { nodes, network }, victim, random }: Scene): void {
  for (const from of random.pick([nodes, [victim]])) {
    for (const to of nodes.filter(node => node !== from)) {
      network.way(from.hostName, to.hostName).baseMs = 50
      network.way(to.hostName, from.hostName).baseMs = 50
    }
  }
}

function loseFewPackets({ world, random }: Scene): void {
  world.network.firewall = { drops: flow => isBetweenNodes(flow) && random.below(100) === 0 }
}
