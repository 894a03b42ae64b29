/** What happens in a trial, and how a seed draws it. */
import { SeededRandom } from '../../support/random.js'

const SHORT_MS_MAX = 5000
const SHORT_MS_MIN = 500
const LASTING_MS = 15_000

const DRAWN_FAULTS = [
  'pause',
  'pause-two',
  'pause-all',
  'pause-in-turn',
  'isolated',
  'rejected',
  'reset',
  'link-cut',
  'broker-port',
  'links-down',
  'loss',
  'vanish',
  'disk-hang',
  'disk-hang-all',
  'disk-crawl',
] as const

export type FaultName = (typeof DRAWN_FAULTS)[number] | 'none' | 'die-at-first-record' | 'upgrade'

export interface Load {
  readonly name: string
  /** True if the clients send nothing from shortly before the fault until its end. */
  readonly isIdle?: boolean
  /** The rate at which each node can send, from just before the fault until its end. */
  readonly megabitsPerSecond?: number
  /** A producer with acks=1 writes this much to a partition that the victim leads, just before the fault. */
  readonly burstMegabytes?: number
  /** During the fault, topics with this many partitions are created one after the other. */
  readonly newPartitions?: number
  /** True if other processes keep the CPUs busy from the start of the clients. */
  readonly isBusy?: boolean
}

export interface Scenario {
  readonly fault: FaultName
  /** The length of the fault. If the nodes pause in turn, it is the length of each pause. */
  readonly faultMs: number
  /** The victim is so many places after the active controller. The same seed thus hits the same role on Kafka. */
  readonly victimPlace: number
  /** The transaction coordinator is so many places after the victim. */
  readonly coordinatorPlace: number
  /** True if kafkajs has an open transaction when the fault begins, and commits it right then. */
  readonly commitsInFault: boolean
  /** True if a slow disk also has the metadata log. */
  readonly hasOneDisk: boolean
  readonly replicas: number
  readonly minInsyncReplicas: number
  readonly load: Load
  /** The release with which the nodes start. */
  readonly release?: string
}

export const STEADY: Load = { name: 'steady' }
export const IDLE: Load = { name: 'idle', isIdle: true }

/** The links of a burst are limited, so that the followers are still copying it when the fault begins. */
export function burstOf(burstMegabytes: number): Load {
  return { name: `burst of ${burstMegabytes} MB`, burstMegabytes, megabitsPerSecond: 200 }
}

export function narrowLinksWith(burstMegabytes: number): Load {
  return { name: `${burstMegabytes} MB at 10 Mbit/s`, burstMegabytes, megabitsPerSecond: 10 }
}

export function isLasting({ fault, faultMs }: Scenario): boolean {
  return fault !== 'none' && faultMs > SHORT_MS_MAX
}

export function drawScenario(seed: number, length: 'short' | 'lasting'): Scenario {
  const random = new SeededRandom(seed)
  // Three lasting pauses in turn would triple the time of a trial, and show no more than one.
  const fault = random.pick(DRAWN_FAULTS.filter(name => length === 'short' || name !== 'pause-in-turn'))
  const anyShortMs = SHORT_MS_MIN + 100 * random.below((SHORT_MS_MAX - SHORT_MS_MIN) / 100)
  const shortMs = random.pick([SHORT_MS_MAX, anyShortMs, anyShortMs])
  const replicas = random.pick([2, 3, 3])
  const creation = { name: 'new topics', newPartitions: 12 }
  return {
    fault,
    faultMs: length === 'short' ? shortMs : LASTING_MS,
    victimPlace: random.below(3),
    coordinatorPlace: random.below(3),
    commitsInFault: random.pick([true, false]),
    hasOneDisk: random.pick([true, false]),
    replicas,
    minInsyncReplicas: replicas === 3 ? 2 : random.pick([1, 2]),
    load: random.pick([IDLE, STEADY, STEADY, burstOf(random.pick([20, 30, 40])), narrowLinksWith(5), creation]),
  }
}

export function describeScenario(scenario: Scenario): string {
  const { fault, faultMs, victimPlace, hasOneDisk, replicas, minInsyncReplicas, load } = scenario
  return [
    `${fault} ${faultMs / 1000} s`,
    ...(fault.startsWith('disk') && hasOneDisk ? ['one disk'] : []),
    victimPlace === 0 ? 'controller' : `controller+${victimPlace}`,
    `${replicas} replicas, min ${minInsyncReplicas}`,
    load.name,
  ].join(', ')
}
