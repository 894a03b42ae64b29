/**
 * The controller's verdict that a broker is sick. It is stored as a dynamic cluster config, in the same batch as the
 * ISR changes that follow from it. So every node and the next controller know it, and Kafka can replay it.
 */

import { unique } from '../base/lists.js'
import type { BrokerConfig } from '../config/broker-config.js'
import type { Millis } from '../runtime/ports.js'
import { type MetadataImage, ResourceType } from './image.js'
import { nodesWithout } from './registration/copy-feature.js'
import { flagFeature } from './registration/flag-features.js'

export const DEMOTION_OPTION = 'sick.broker.state'
export const SICK_TIMEOUT_OPTION = 'sick.broker.timeout.ms'

/** A new leader costs clients errors and duplicates, so a leader stays until its fault has lasted this long. */
export const LASTING_MS: Millis = 6000
/** Idle fetches return every 500 ms, so a shorter silence is normal. At this point, the peer is probed. */
export const OVERDUE_MS: Millis = 750

/**
 * Returns how often a silence of this length has been tested on a new connection. TCP backs off, so an older connection
 * may stay silent for seconds after its fault has ended, and proves nothing.
 *
 * The first test shows that the silence has begun in a fault. The second follows when a short fault would be over, so
 * it shows that the fault lasts. Brokers run the tests by this count, and the controller weighs their reports by it.
 */
export function countSilenceTests(silenceMs: Millis): number {
  const shortFaultMs = LASTING_MS - 1000
  return 1 + Math.floor((silenceMs - OVERDUE_MS) / shortFaultMs)
}

/** Nodes that know demotions say so in their registration. */
export const DEMOTION_FEATURE = flagFeature('ottla.demotion')

/**
 * The ways in which one broker waits for another:
 * - silence: the other broker does not answer on its inter-broker listener;
 * - lag: records of the waiting leader are not committed, because the other broker does not copy them. If a leader
 *   waits for itself, its own disk does not store them.
 */
export const DELAY_KINDS = ['silence', 'lag'] as const

/** Broker `from` has waited for broker `to`. */
export interface Delay {
  readonly from: number
  readonly to: number
  readonly kind: (typeof DELAY_KINDS)[number]
  readonly ms: Millis
}

export interface Demotion {
  readonly brokerId: number
  /** The demotion ends when the broker registers with another epoch. */
  readonly brokerEpoch: number
  /** How long the broker must be healthy before it is readmitted. */
  readonly holdMs: Millis
  /** The delays that led to the verdict. */
  readonly evidence: readonly Delay[]
  /** The longest recent wait of the broker for its own disks, at the time of the verdict. */
  readonly diskMs: Millis
}

/** Parses the value of DEMOTION_OPTION, which is a Demotion as JSON. Returns null if it is missing or invalid. */
export function parseDemotion(text: string | null | undefined): Demotion | null {
  try {
    const { brokerId, brokerEpoch, holdMs, evidence, diskMs } = JSON.parse(text ?? '') as Demotion
    const numbers = [brokerId, brokerEpoch, holdMs, diskMs, ...evidence.flatMap(({ from, to, ms }) => [from, to, ms])]
    const isValid = numbers.every(Number.isSafeInteger) && evidence.every(({ kind }) => DELAY_KINDS.includes(kind))
    return isValid ? { brokerId, brokerEpoch, holdMs, evidence, diskMs } : null
  } catch {
    return null
  }
}

export function storedDemotionText({ configs }: MetadataImage): string | undefined {
  return configs.of(ResourceType.BROKER, '').get(DEMOTION_OPTION)
}

/** Whether all nodes know demotions. Otherwise a controller might take over that would never end one. */
export function allowsDemotion({ cluster }: MetadataImage): boolean {
  return nodesWithout(cluster, DEMOTION_FEATURE).length === 0
}

/** Returns the demotion that is in force, or null. */
export function demotionIn(image: MetadataImage): Demotion | null {
  const text = storedDemotionText(image)
  const demotion = text === undefined ? null : parseDemotion(text)
  if (demotion === null || !allowsDemotion(image)) return null
  return image.cluster.broker(demotion.brokerId)?.epoch === demotion.brokerEpoch ? demotion : null
}

/** Returns the other brokers that the evidence names. If there is only one, the fault may be in the link to it. */
export function peersIn({ brokerId, evidence }: Demotion): number[] {
  return unique(evidence.flatMap(({ from, to }) => [from, to])).filter(id => id !== brokerId)
}

/** Whether an ISR with this many other members can do without a demoted broker. */
export function canSpareReplica(otherMembers: number, minInsyncReplicas: number): boolean {
  return otherMembers >= Math.max(2, minInsyncReplicas)
}

/** Kafka's timeouts for a broker that does not respond. Whoever changes one has said how long it may take. */
export const KAFKA_TIMEOUTS = ['broker.session.timeout.ms', 'replica.lag.time.max.ms'] as const

/** Returns how long a broker may hold up others before it counts as sick, or Infinity if none ever does. */
export function sickTimeoutOf(config: BrokerConfig): Millis {
  // Followers that ask for large responses make a few records wait on purpose.
  const batchingMs = config.get('replica.fetch.min.bytes') > 1 ? config.get('replica.fetch.wait.max.ms') : 0
  const ownMs = (config.get(SICK_TIMEOUT_OPTION) || Infinity) + batchingMs
  if (config.isChanged(SICK_TIMEOUT_OPTION)) return ownMs
  return Math.max(ownMs, ...KAFKA_TIMEOUTS.filter(name => config.isChanged(name)).map(name => config.get(name)))
}

/** Describes the evidence of a demotion, with one clause for each delay. */
export function describeEvidence({ brokerId, evidence, diskMs }: Demotion, noun = 'broker'): string[] {
  const seconds = (ms: Millis): string => `${(ms / 1000).toFixed(1)} s`
  const clauses = evidence.map(({ from, to, kind, ms }) => {
    if (kind === 'silence') return `${noun} ${from} got no answer from ${noun} ${to} for ${seconds(ms)}`
    return `records on ${noun} ${from} waited ${seconds(ms)} for ${from === to ? 'its own disk' : `${noun} ${to}`}`
  })
  return diskMs === 0 ? clauses : [...clauses, `a disk operation of ${noun} ${brokerId} took ${seconds(diskMs)}`]
}
