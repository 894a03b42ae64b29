import { createHash } from 'node:crypto'
import { uuidOfHash } from '../../../base/hashes.js'
import { sortedBy, unique } from '../../../base/lists.js'
import type { BrokerConfig } from '../../../config/broker-config.js'
import { ReplicaPlacer } from '../../../controller/topics/replica-placement.js'
import { addScramFlag, scramRecord } from '../../../metadata/format/add-scram.js'
import { ResourceType } from '../../../metadata/image.js'
import type { MetadataRecord } from '../../../metadata/record.js'
import { MetadataState } from '../../../metadata/state/metadata-state.js'
import { plan } from '../../../planner/plan.js'
import type { Random } from '../../../runtime/ports.js'
import { adaptGroupOptions, adaptSubscriptionOptions, adaptTopicOptions } from '../../transfer/adapt-options.js'
import { Changes } from '../../transfer/changes.js'
import type { SavedTopic } from '../../transfer/saved.js'
import { chooseFactor, expectEnoughBrokers } from '../../transfer/topic-options.js'
import type { BackupManifest } from '../format/manifest.js'
import { restoreDefaults } from './cluster-defaults.js'
import { buildGroupTopics } from './group-topics.js'
import { controllerAddresses, seededRandom } from './identity.js'
import {
  accessRecords,
  clusterRecords,
  configRecords,
  registration,
  topicRecords,
  unusedProducerId,
} from './metadata.js'
import type { RestoredBroker, RestoredPartition, RestoredTopic, RestorePlan, UnplacedTopic } from './plan-types.js'
import type { Source } from './source.js'

export interface PlanChoices {
  /** All brokers of the new cluster. */
  readonly brokers: readonly RestoredBroker[]
  /** A name that is unique to this restore. It seeds the new ids and the placement of replicas. */
  readonly label: string
  /** An extra seed for topic ids only, so that the cluster id and replica placement still match a dry run. */
  readonly salt?: string
  /** The new cluster id. The default is a hash of the plan, so nodes with different plans refuse each other. */
  readonly clusterId?: string | undefined
  /** The replication factor for all topics. By default each keeps its own, capped at the number of brokers. */
  readonly replicationFactor?: number | undefined
  readonly keepsOldRecords: boolean
  /** Arguments of `--add-scram`. */
  readonly addScram?: readonly string[] | undefined
}

/**
 * Plans the restored cluster. `node` is the config of its nodes. All topics get new ids, so that the new cluster never
 * touches the old cluster's tiered objects, even in the same bucket.
 */
export function planRestore(source: Source, node: BrokerConfig, choices: PlanChoices): [RestorePlan, notes: string[]] {
  const { manifest, timeMs } = source
  const brokers = sortedBy(choices.brokers, ({ id }) => id)
  expectEnoughBrokers(choices.replicationFactor ?? null, brokers.length)
  const [broker, notes] = restoreDefaults(manifest, node)
  // The new ids are derived from a hash of the plan, but the plan itself contains ids. So first build a draft with
  // fixed placeholder ids, and hash that.
  const draft = planContents(source, broker, choices, seededRandom(''))
  const seed = hashAll([
    [manifest.id, timeMs, choices.label, choices.clusterId, controllerAddresses(node)],
    ...draft.records,
    ...draft.topics.map(one => [one.name, one.replicationFactor, one.partitions.length, [...one.options]]),
  ])
  const contents = planContents(source, broker, choices, seededRandom(`${seed} ${choices.salt ?? ''}`))
  const topics = placeReplicas(contents.topics, brokers, seededRandom(seed))
  const records = [...contents.records, ...topics.flatMap(topic => topicRecords(topic, broker))]
  const clusterId =
    choices.clusterId ?? hashAll([seed, ...topics.flatMap(one => topicRecords({ ...one, id: '' }, broker))])
  const producerId = unusedProducerId(manifest, choices.label)
  return [
    { clusterId, timeMs, producerId, defaults: broker.clusterConfig, topics, records },
    [...notes, ...contents.notes],
  ]
}

function hashAll(values: readonly unknown[]): string {
  const hash = createHash('sha256')
  for (const value of values) hash.update(JSON.stringify(value))
  return uuidOfHash(hash.digest())
}

/** Plans the topics and all other metadata records, but does not place replicas yet. */
function planContents(source: Source, broker: BrokerConfig, choices: PlanChoices, random: Random) {
  const { manifest, timeMs } = source
  const brokers = sortedBy(choices.brokers, ({ id }) => id)
  const changes = new Changes()
  const cluster = { brokerCount: brokers.length, defaults: broker }
  const saved = manifest.topics.map((topic): UnplacedTopic => {
    const replicationFactor = chooseFactor(topic, cluster, choices.replicationFactor ?? null, changes)
    const options = adaptTopicOptions(topic, { ...choices, broker, replicationFactor }, changes)
    return { name: topic.name, id: random.uuid(), options, replicationFactor, partitions: partitionsOf(topic, source) }
  })
  const topicIds = new Map(saved.map(({ name, id }) => [name, id]))
  const internal = buildGroupTopics(manifest.groups, { broker, brokerCount: brokers.length, topicIds, timeMs, random })
  const secrets = (choices.addScram ?? []).map(text => scramRecord(text, () => Buffer.from(random.uuid(), 'latin1')))
  const records = [
    ...clusterRecords(brokers, broker, unusedProducerId(manifest, choices.label) + 1),
    ...manifest.groups.flatMap(one =>
      configRecords(ResourceType.GROUP, one.id, adaptGroupOptions(one, broker, changes)),
    ),
    ...Object.entries(manifest.clientMetrics).flatMap(([name, options]) =>
      configRecords(ResourceType.CLIENT_METRICS, name, adaptSubscriptionOptions(name, options, changes)),
    ),
    ...accessRecords(manifest, { broker, random, changes }),
    ...secrets,
  ]
  return {
    topics: [...saved, ...internal],
    records,
    notes: [...changes.lines, ...accessNotes(manifest, secrets)],
  }
}

function partitionsOf({ partitions }: SavedTopic, { bytes }: Source): RestoredPartition[] {
  return partitions.map(({ log, startOffset, endOffset, leaderEpoch, lastBatch }) => ({
    startOffset,
    endOffset,
    leaderEpoch: Math.max(0, leaderEpoch, lastBatch?.leaderEpoch ?? 0),
    bytes: bytes.get(log) ?? 0,
    batches: null,
  }))
}

function accessNotes({ scramUsers }: BackupManifest, secrets: readonly MetadataRecord[]): string[] {
  const added = secrets.flatMap(({ type, value }) => (type === 'UserScramCredentialRecord' ? value.name : []))
  const lockedOut = scramUsers.filter(({ user }) => !added.includes(user))
  if (lockedOut[0] === undefined) return []
  return [
    `a backup has no SCRAM secrets, so these users cannot authenticate: ` +
      `${unique(lockedOut.map(one => one.user)).join(', ')}. ` +
      `Add ${addScramFlag(lockedOut[0].mechanism, lockedOut[0].user)}, or run \`ottla users set\` later`,
  ]
}

/** Assigns replicas as the controller does for new topics, and then evens out their bytes with the planner. */
function placeReplicas(
  topics: readonly UnplacedTopic[],
  brokers: readonly RestoredBroker[],
  random: Random,
): RestoredTopic[] {
  const state = new MetadataState()
  for (const broker of brokers) state.replay(registration(broker, false))
  const placement = new ReplicaPlacer(state.cluster, random)
  const replicasOf = new Map(
    topics.map(one => [one.name, [...placement.place(one.partitions.length, one.replicationFactor)]]),
  )
  const partitions = topics.flatMap(({ name: topic, partitions }) =>
    partitions.map(({ bytes }, partition) => {
      const replicas = replicasOf.get(topic)![partition]!
      const health = { leader: replicas[0]!, isr: replicas, minIsr: 1, isMoving: false }
      return { topic, partition, replicas, directories: replicas.map(() => null), bytes, ...health }
    }),
  )
  const nodes = brokers.map(broker => ({ ...broker, isUp: true, directories: [] }))
  for (const { topic, partition, to } of plan({ nodes, partitions }, { evens: 'all' }).moves) {
    replicasOf.get(topic)![partition] = to
  }
  return topics.map(topic => ({ ...topic, replicas: replicasOf.get(topic.name)! }))
}
