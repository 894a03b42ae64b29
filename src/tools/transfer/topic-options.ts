/** Chooses the options and the replication factor that a topic gets in a running target cluster. */

import assert from 'node:assert/strict'
import { BrokerConfig } from '../../config/broker-config.js'
import { EMPTY_CONFIG } from '../../config/layers.js'
import { singleNodeProfile } from '../../config/profiles.js'
import { configuredFactor, REPLICAS_DEFAULT } from '../../config/replica-defaults.js'
import { brokerConfigFrom } from '../../config/start.js'
import { storeOptionsOf } from '../../config/tiering/tiering-settings.js'
import { configResource } from '../../kafka-client/admin/configs.js'
import { registeredBrokers } from '../../kafka-client/admin/registrations.js'
import type { Client } from '../../kafka-client/client.js'
import { usage } from '../../kafka-client/failure.js'
import { counted } from '../../runtime/text.js'
import { adaptTopicOptions, TIERED } from './adapt-options.js'
import { brokerDefaultNames } from './broker-defaults.js'
import { Changes } from './changes.js'
import type { SavedTopic } from './saved.js'

export interface TargetCluster {
  /** The number of registered brokers. A broker that is restarting counts, because it can get replicas. */
  readonly brokerCount: number
  readonly hasTiering: boolean
  /** The defaults of one broker for topics and groups. Its other options are not those of the target. */
  readonly defaults: BrokerConfig
}

export type TransferredTopic = Pick<SavedTopic, 'name' | 'replicationFactor' | 'options' | 'inherited'>

export interface TransferChoices {
  /** Null takes the source's factor, but at least the target's default, and at most its number of brokers. */
  readonly replicationFactor: number | null
  readonly keepsOldRecords: boolean
}

export interface TopicSettings {
  readonly replicationFactor: number
  readonly options: Map<string, string>
}

/** Reads the size and the defaults of a cluster. The user needs DescribeConfigs on the cluster. */
export async function describeTarget(client: Client): Promise<TargetCluster> {
  let attempts = 0
  const entries = await client.retrying(async () => {
    const { brokers } = await client.metadata([])
    const { nodeId = -1 } = brokers[attempts++ % brokers.length] ?? {}
    return configResource(client, 'broker', String(nodeId)).read()
  })
  const names = brokerDefaultNames()
  const chosen = entries.flatMap(({ name, value, source }) =>
    names.has(name) && value !== null && source !== 'default' ? [[name, value] as const] : [],
  )
  const hasTiering = entries.some(({ name, value }) => name === 'remote.log.storage.system.enable' && value === 'true')
  // The checks of topic options need a node and a store, but use neither. So placeholders will do.
  const store = hasTiering ? Object.entries(storeOptionsOf('s3://placeholder')) : []
  const placeholder = brokerConfigFrom({ properties: EMPTY_CONFIG, profile: singleNodeProfile })
  assert(placeholder.ok)
  const defaults = BrokerConfig.ofStatic(placeholder.config.node, new Map([...chosen, ...store]))
  return { brokerCount: (await registeredBrokers(client)).length, hasTiering, defaults }
}

/** Plans one topic. Each note names the topic and a difference from the source. Throws if the factor is too high. */
export function planTopic(
  target: TargetCluster,
  topic: TransferredTopic,
  choices: TransferChoices,
): TopicSettings & { readonly notes: string[] } {
  const changes = new Changes()
  return { ...adaptTopic(target, topic, choices, changes), notes: changes.lines }
}

/** Like `planTopic`, but collects the notes in `changes`, where many topics can share one line. */
export function adaptTopic(
  { brokerCount, hasTiering, defaults: broker }: TargetCluster,
  topic: TransferredTopic,
  choices: TransferChoices,
  changes: Changes,
): TopicSettings {
  const note = (change: string) => changes.add('topic', topic.name, change)
  const replicationFactor = chooseFactor(topic, { brokerCount, defaults: broker }, choices.replicationFactor, changes)
  const own = { ...topic.options }
  if (own[TIERED] === 'true' && !hasTiering) {
    delete own[TIERED]
    note(`${TIERED}=true is left out, because the cluster has no tiered storage. All records stay on its disks`)
  }
  const options = adaptTopicOptions({ ...topic, options: own }, { ...choices, broker, replicationFactor }, changes)
  return { replicationFactor, options }
}

/** Chooses a topic's replication factor, unless the user has `chosen` one. Throws if that one is too high. */
export function chooseFactor(
  topic: Pick<SavedTopic, 'name' | 'replicationFactor'>,
  { brokerCount, defaults }: Pick<TargetCluster, 'brokerCount' | 'defaults'>,
  chosen: number | null,
  changes: Changes,
): number {
  expectEnoughBrokers(chosen, brokerCount)
  if (chosen !== null) return chosen
  const byDefault = configuredFactor(defaults, 'default.replication.factor') ?? REPLICAS_DEFAULT
  const factor = Math.min(Math.max(topic.replicationFactor, byDefault), brokerCount)
  if (factor !== topic.replicationFactor) {
    changes.add('topic', topic.name, `the replication factor is ${factor} instead of ${topic.replicationFactor}`)
  }
  return factor
}

export function expectEnoughBrokers(factor: number | null, brokerCount: number): void {
  if (factor === null || factor <= brokerCount) return
  throw usage(`--replication-factor ${factor}: the cluster has ${counted(brokerCount, 'broker')}`)
}
