import { ApiError, ErrorCode } from '#protocol/errors.js'
import type { CreateTopicsRequest, CreateTopicsResponse } from '#protocol/messages/create-topics.js'
import type { BrokerConfig } from '../config/broker-config.js'
import { configuredFactor, defaultMinIsrFor, MIN_ISR, REPLICAS_DEFAULT } from '../config/replica-defaults.js'
import { REMOTE_METADATA_TOPIC } from '../config/tiering/tiering-settings.js'
import type { ClusterImage, MetadataImage } from '../metadata/image.js'
import { countBrokers } from '../metadata/registration/former-broker.js'
import { hasKafkaController } from '../metadata/replica-marks.js'
import type { RequestContext } from '../request/request-context.js'
import type { Millis } from '../runtime/ports.js'

type NewTopic = CreateTopicsRequest['topics'][number]

export const OFFSETS_TOPIC = '__consumer_offsets'
export const TRANSACTION_TOPIC = '__transaction_state'
export const SHARE_TOPIC = '__share_group_state'

/** Topics that brokers create for themselves. Clients cannot write to them. */
export const INTERNAL_TOPICS: readonly string[] = [OFFSETS_TOPIC, TRANSACTION_TOPIC, SHARE_TOPIC]

/** Whether the nodes keep their own state in this topic. `default.replication.factor` does not lower its factor. */
export function isSystemTopic(name: string, config: BrokerConfig): boolean {
  return INTERNAL_TOPICS.includes(name) || name === REMOTE_METADATA_TOPIC || name === config.get('registry.topic')
}

/**
 * The replication factor that a broker requests for a system topic if the user has set none. It is 3 if the cluster
 * has three brokers, or if `default.replication.factor` shows that it will. Otherwise it is -1, for the controller's
 * default. Kafka's controller would turn -1 into a single replica, so it is always asked for 3.
 */
export function systemFactor(config: BrokerConfig, cluster: ClusterImage): number {
  const expected = Math.max(countBrokers(cluster), config.get('default.replication.factor'))
  return expected >= REPLICAS_DEFAULT || hasKafkaController(cluster) ? REPLICAS_DEFAULT : -1
}

/** Returns a system topic's min.insync.replicas as a config. With fewer than three replicas it has none by default. */
export function systemMinIsr(configured: number | null, factor: number): Record<string, number> {
  return configured === null && factor < REPLICAS_DEFAULT ? {} : { [MIN_ISR]: configured ?? defaultMinIsrFor(factor) }
}

/** Fills in this broker's `default.replication.factor`, because an isolated controller may have another file. */
export function withConfiguredFactor(topic: NewTopic, config: BrokerConfig): NewTopic {
  if (topic.replicationFactor !== -1 || topic.assignments.length > 0 || isSystemTopic(topic.name, config)) return topic
  return { ...topic, replicationFactor: configuredFactor(config, 'default.replication.factor') ?? -1 }
}

/**
 * Builds the CreateTopics entry for an internal topic from the requesting broker's configuration. `factorByDefault`
 * applies if that has no replication factor for the topic.
 */
export function internalTopic(name: string, config: BrokerConfig, factorByDefault: number): NewTopic {
  const minIsr = (option: 'transaction.state.log.min.isr' | 'share.coordinator.state.topic.min.isr', factor: number) =>
    systemMinIsr(config.effective.has(option) ? config.get(option) : null, factor)
  switch (name) {
    case OFFSETS_TOPIC: {
      const factor = configuredFactor(config, 'offsets.topic.replication.factor') ?? factorByDefault
      return defineTopic(name, config.get('offsets.topic.num.partitions'), factor, {
        'compression.type': 'producer',
        'cleanup.policy': 'compact',
        'segment.bytes': config.get('offsets.topic.segment.bytes'),
      })
    }
    case TRANSACTION_TOPIC: {
      const factor = configuredFactor(config, 'transaction.state.log.replication.factor') ?? factorByDefault
      return defineTopic(name, config.get('transaction.state.log.num.partitions'), factor, {
        'unclean.leader.election.enable': 'false',
        'compression.type': 'uncompressed',
        'cleanup.policy': 'compact',
        ...minIsr('transaction.state.log.min.isr', factor),
        'segment.bytes': config.get('transaction.state.log.segment.bytes'),
      })
    }
    case SHARE_TOPIC: {
      const factor = configuredFactor(config, 'share.coordinator.state.topic.replication.factor') ?? factorByDefault
      return defineTopic(name, config.get('share.coordinator.state.topic.num.partitions'), factor, {
        'cleanup.policy': 'delete',
        'compression.type': 'producer',
        'retention.ms': -1,
        ...minIsr('share.coordinator.state.topic.min.isr', factor),
        'segment.bytes': config.get('share.coordinator.state.topic.segment.bytes'),
      })
    }
    default:
      throw new Error(`'${name}' is not an internal topic`)
  }
}

/** Defines an auto-created user topic. The partition count is this broker's if set, and otherwise the controller's. */
function userTopic(name: string, config: BrokerConfig): NewTopic {
  return defineTopic(name, config.effective.has('num.partitions') ? config.get('num.partitions') : -1, -1, {})
}

/** Builds the CreateTopics entry for a topic whose replicas the controller places. */
export function defineTopic(
  name: string,
  numPartitions: number,
  replicationFactor: number,
  options: Readonly<Record<string, string | number | boolean>>,
): NewTopic {
  const configs = Object.entries(options).map(([name, value]) => ({ name, value: String(value) }))
  return { name, numPartitions, replicationFactor, assignments: [], configs }
}

/** The client on whose behalf topics are created. Its permissions and quota apply. */
export type TopicClient = Pick<RequestContext, 'session' | 'clientId' | 'correlationId'>

export interface TopicMakerParts {
  /**
   * Sends the request to the active controller, in the name of this broker if `client` is null. Resolves when the image
   * has the topics.
   */
  readonly create: (request: CreateTopicsRequest, client: TopicClient | null) => Promise<CreateTopicsResponse>
  readonly image: () => MetadataImage
  readonly config: () => BrokerConfig
  /** How long to wait for the controller. */
  readonly timeoutMs: Millis
  readonly isSeeding?: (() => boolean) | undefined
}

/** Creates missing topics on demand: internal topics for coordinators, and auto-created topics for clients. */
export class TopicMaker {
  readonly #parts: TopicMakerParts
  /** Topics that are being created, so that concurrent callers share one request. */
  readonly #underway = new Map<string, Promise<void>>()

  constructor(parts: TopicMakerParts) {
    this.#parts = parts
  }

  /**
   * Creates an internal topic if it does not exist. Resolves when this node's image has it. Rejects with the
   * controller's ApiError, NOT_CONTROLLER or REQUEST_TIMED_OUT.
   */
  ensureInternalTopic(name: string): Promise<void> {
    if (this.#parts.image().topics.byName(name) !== undefined) return Promise.resolve()
    return this.ensureTopic(internalTopic(name, this.#parts.config(), this.systemFactor))
  }

  /** The replication factor to request for a system topic if the user has set none. */
  get systemFactor(): number {
    return systemFactor(this.#parts.config(), this.#parts.image().cluster)
  }

  /** Creates a topic with this broker's permissions, unless the topic already exists. */
  ensureTopic(topic: NewTopic): Promise<void> {
    return this.#make([topic], null).get(topic.name)!
  }

  /** Creates topics with a client's permissions. Each promise resolves when this node's image has that topic. */
  createFor(topics: readonly NewTopic[], client: TopicClient): ReadonlyMap<string, Promise<void>> {
    return this.#make(topics, client)
  }

  /**
   * Creates the unknown topics that a client asked for (`auto.create.topics.enable`), in a single request. Each promise
   * resolves when this node's image has that topic, or rejects with ApiError.
   */
  autoCreate(names: readonly string[], client: TopicClient): ReadonlyMap<string, Promise<void>> {
    // A seed changes no topic that exists, so a client that was waiting for this node must not get ahead of it.
    if (this.#parts.isSeeding?.() === true)
      return new Map(names.map(name => [name, Promise.reject(new ApiError(ErrorCode.REQUEST_TIMED_OUT))]))
    const config = this.#parts.config()
    const topicOf = (name: string) =>
      INTERNAL_TOPICS.includes(name) ? internalTopic(name, config, this.systemFactor) : userTopic(name, config)
    return this.#make(names.map(topicOf), client)
  }

  #make(topics: readonly NewTopic[], client: TopicClient | null): ReadonlyMap<string, Promise<void>> {
    const made = new Map<string, Promise<void>>()
    const missing = topics.filter(({ name }) => {
      const underway = this.#underway.get(name)
      if (underway !== undefined) made.set(name, underway)
      return underway === undefined
    })
    if (missing.length === 0) return made
    const response = this.#ask(missing, client).then(
      ({ topics: results }) => new Map(results.map(topic => [topic.name, topic])),
    )
    for (const { name } of missing) {
      const one = response.then(results => checked(results.get(name)!)).finally(() => this.#underway.delete(name))
      this.#underway.set(name, one)
      made.set(name, one)
    }
    return made
  }

  #ask(topics: readonly NewTopic[], client: TopicClient | null): Promise<CreateTopicsResponse> {
    const { create, config, timeoutMs } = this.#parts
    return create(
      { topics: topics.map(topic => withConfiguredFactor(topic, config())), timeoutMs, validateOnly: false },
      client,
    )
  }
}

function checked({ errorCode, errorMessage }: CreateTopicsResponse['topics'][number]): void {
  if (errorCode === ErrorCode.NONE || errorCode === ErrorCode.TOPIC_ALREADY_EXISTS) return
  throw new ApiError(errorCode as ErrorCode, errorMessage ?? undefined)
}
