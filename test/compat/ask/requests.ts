/** Requests that several parts of the script need. */
import { ask, retryUntil, type Step } from './step.js'

export const TOPIC = 2
export const BROKER = 4
export const BROKER_LOGGER = 8
export const CLIENT_METRICS = 16
export const GROUP = 32

/** Returns a topic with one replica. */
export const newTopic = (name: string, numPartitions = 1) => ({ name, numPartitions, replicationFactor: 1 })

/** Returns a topic with one partition and one topic config. */
export const topicWith = (topic: string, name: string, value: string) => ({
  ...newTopic(topic),
  configs: [{ name, value }],
})

export const createTopics = (topics: readonly object[], step?: Step) =>
  ask('CreateTopics', 7, { timeoutMs: 10_000, topics }, step)

/** Requests the metadata of one topic, without creating the topic automatically. */
export const metadataOf = (name: string, step?: Step) =>
  ask('Metadata', 12, { topics: [{ name }], allowAutoTopicCreation: false }, step)

/** Waits for a topic, and saves its id under its name. */
export const saveTopicId = (name: string) =>
  metadataOf(name, { save: { [name]: '/topics/0/topicId' }, ...retryUntil('/topics/0/errorCode', 0) })

export type Change = readonly [name: string, operation: number, value: string | null]

/** Builds one resource of an IncrementalAlterConfigs request. */
export function changing(resourceType: number, resourceName: string, changes: readonly Change[]) {
  const configs = changes.map(([name, configOperation, value]) => ({ name, configOperation, value }))
  return { resourceType, resourceName, configs }
}

/** Sets group configs, and waits until the broker reports the last of them. */
export function configureGroup(
  resourceName: string,
  configs: readonly { name: string; configOperation?: number; value: string }[],
  step: Step = {},
): Step[] {
  const resource = { resourceType: GROUP, resourceName }
  const { name, value } = configs.at(-1)!
  const shown = { ...step, ...retryUntil('/results/0/configs/0/value', value) }
  return [
    ask('IncrementalAlterConfigs', 1, { resources: [{ ...resource, configs }] }, step),
    ask('DescribeConfigs', 4, { resources: [{ ...resource, configurationKeys: [name] }] }, shown),
  ]
}
