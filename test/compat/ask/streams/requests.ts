import type { Subtopology } from '#src/coordinator/group/streams/topology.js'
import { joining } from '../../../support/streams-topologies.js'
import { configureGroup } from '../requests.js'
import { ask, markers, type Step, untilLed } from '../step.js'

const GROUP_RESOURCE = 32
const MARKER = 'streams-marker'

/** Clients choose their member ids, so unlike `ask`, these steps compare them, and also endpoints. */
export function beat(groupId: string, memberId: string, fields: object, more: Step = {}): Step {
  return {
    api: 'StreamsGroupHeartbeat',
    version: 1,
    request: { groupId, memberId, ...fields },
    // Kafka repeats this request after a random time. Only the steps about descriptions compare it.
    ignore: ['topologyDescriptionRequired'],
    // Their order differs between two runs of Kafka.
    sort: ['activePartitions'],
    ...more,
  }
}

export function describe(groupIds: readonly string[], fields: object = {}, more: Step = {}): Step {
  return { api: 'StreamsGroupDescribe', version: 1, request: { groupIds, ...fields }, ...more }
}

/** The requests of one group. `join` and `next` remember the member's epoch, so they must succeed. */
export function groupOf(groupId: string, subtopologies: readonly Subtopology[]) {
  const save = (memberId: string) => ({ save: { [`${groupId}-${memberId}`]: '/memberEpoch' } })
  const epochOf = (memberId: string) => `$${groupId}-${memberId}`
  const send = (memberId: string, fields: object = {}, more: Step = {}) =>
    beat(groupId, memberId, { memberEpoch: epochOf(memberId), ...fields }, more)
  const next = (memberId: string, fields: object = {}, more: Step = {}) =>
    send(memberId, fields, { ...save(memberId), ...more })
  return {
    groupId,
    epochOf,
    send,
    next,
    join: (memberId: string, fields: object = {}, more: Step = {}) =>
      next(memberId, { ...joining(subtopologies), rebalanceTimeoutMs: 300_000, processId: memberId, ...fields }, more),
    leave: (memberId: string, fields: object = {}) => send(memberId, { memberEpoch: -1, ...fields }),
    described: describe([groupId]),
  }
}

/** Sets options `streams.*` of a group and waits until the broker has them. */
export function configure(groupId: string, options: Readonly<Record<string, string | number>>): Step[] {
  const configs = Object.entries(options).map(([name, value]) => ({ name: `streams.${name}`, value: String(value) }))
  return [...configureGroup(groupId, configs), ...untilPublished()]
}

/** Kafka shows a change before its coordinator has it. It has it when the next change shows. */
export function untilPublished(): Step[] {
  return configureGroup(MARKER, [{ name: 'streams.acceptable.recovery.lag', value: String(markers.streams++) }])
}

export function resetOptions(groupIds: readonly string[]): Step {
  const resources = [...groupIds, MARKER].map(resourceName => ({ resourceType: GROUP_RESOURCE, resourceName }))
  return ask('AlterConfigs', 2, { resources }, { sort: ['responses'] })
}

/** Options with which responses do not depend on time. */
export const AT_ONCE = { 'initial.rebalance.delay.ms': 0, 'assignment.interval.ms': 0 }

export function createTopics(counts: Readonly<Record<string, number>>): Step[] {
  const topics = Object.entries(counts).map(([name, numPartitions]) => ({ name, numPartitions, replicationFactor: 1 }))
  return [
    ask('CreateTopics', 4, { timeoutMs: 10_000, topics }),
    ...topics.flatMap(({ name }) => untilLed(name)),
    ...untilPublished(),
  ]
}

export function deleteTopics(topicNames: readonly string[]): Step {
  return ask('DeleteTopics', 4, { timeoutMs: 10_000, topicNames }, { sort: ['responses'] })
}
