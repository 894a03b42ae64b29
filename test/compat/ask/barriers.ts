import { configureGroup } from './requests.js'
import type { Step } from './step.js'

/** The APIs whose effect reaches a broker through the metadata log. */
const METADATA_WRITES: ReadonlySet<string | undefined> = new Set([
  'AlterClientQuotas',
  'AlterConfigs',
  'AlterPartitionReassignments',
  'AlterUserScramCredentials',
  'CreateAcls',
  'CreateDelegationToken',
  'CreatePartitions',
  'CreateTopics',
  'DeleteAcls',
  'DeleteTopics',
  'ElectLeaders',
  'ExpireDelegationToken',
  'IncrementalAlterConfigs',
  'RenewDelegationToken',
  'UpdateFeatures',
])
const MARKER_GROUP = 'ask-barrier'
const MARKER_OPTION = 'consumer.session.timeout.ms'
const MARKER_VALUE_MIN = 45_001

/** Asks for a barrier where `withBarriers` would put none. */
export const BARRIER: Step = {}

/**
 * Kafka's broker applies a change some time after the controller has responded, so the next request may or may not see
 * it. This puts a barrier after each run of metadata writes: it changes a marker and waits until the broker shows it.
 * It does so twice, because the broker shows the first marker while it still applies the changes that came with it.
 */
export function withBarriers(steps: readonly Step[]): Step[] {
  let marker = MARKER_VALUE_MIN
  const barrier = () => [...untilApplied(marker++), ...untilApplied(marker++)]
  return steps.flatMap((step, index) => {
    if (step === BARRIER) return barrier()
    const next = steps[index + 1]
    const endsWrites = METADATA_WRITES.has(step.api) && !METADATA_WRITES.has(next?.api)
    const isAwaited = step.nowait === true || next === BARRIER || next?.retry !== undefined
    return endsWrites && !isAwaited ? [step, ...barrier()] : [step]
  })
}

function untilApplied(marker: number): Step[] {
  const configs = [{ name: MARKER_OPTION, configOperation: 0, value: String(marker) }]
  return configureGroup(MARKER_GROUP, configs, { about: 'barrier', on: 'barrier', ignore: ['documentation'] })
}
