import { ApiError, ErrorCode } from '#protocol/errors.js'
import type { CreateTopicsRequest, CreateTopicsResponse } from '#protocol/messages/create-topics.js'
import type { BrokerConfig } from '../config/broker-config.js'
import type { MetadataImage } from '../metadata/image.js'
import type { RequestContext } from '../request/request-context.js'
import type { Millis } from '../runtime/ports.js'

type NewTopic = CreateTopicsRequest['topics'][number]

export const OFFSETS_TOPIC = '__consumer_offsets'
export const TRANSACTION_TOPIC = '__transaction_state'
export const SHARE_TOPIC = '__share_group_state'

/** Topics that brokers create for themselves. Clients cannot write to them. */
export const INTERNAL_TOPICS: readonly string[] = [OFFSETS_TOPIC, TRANSACTION_TOPIC, SHARE_TOPIC]

/** Builds the CreateTopics entry for an internal topic from the requesting broker's configuration. */
export function internalTopic(name: string, config: BrokerConfig): NewTopic {
  switch (name) {
    case OFFSETS_TOPIC:
      return {
        name,
        numPartitions: config.get('offsets.topic.num.partitions'),
        replicationFactor: config.get('offsets.topic.replication.factor'),
        assignments: [],
        configs: entries({
          'compression.type': 'producer',
          'cleanup.policy': 'compact',
          'segment.bytes': config.get('offsets.topic.segment.bytes'),
        }),
      }
    case TRANSACTION_TOPIC:
      return {
        name,
        numPartitions: config.get('transaction.state.log.num.partitions'),
        replicationFactor: config.get('transaction.state.log.replication.factor'),
        assignments: [],
        configs: entries({
          'unclean.leader.election.enable': 'false',
          'compression.type': 'uncompressed',
          'cleanup.policy': 'compact',
          'min.insync.replicas': config.get('transaction.state.log.min.isr'),
          'segment.bytes': config.get('transaction.state.log.segment.bytes'),
        }),
      }
    case SHARE_TOPIC: {
      const { replicationFactor, minIsr } = shareTopicReplicas(config)
      return {
        name,
        numPartitions: config.get('share.coordinator.state.topic.num.partitions'),
        replicationFactor,
        assignments: [],
        configs: entries({
          'cleanup.policy': 'delete',
          'compression.type': 'producer',
          'retention.ms': -1,
          'min.insync.replicas': minIsr,
          'segment.bytes': config.get('share.coordinator.state.topic.segment.bytes'),
        }),
      }
    }
    default:
      throw new Error(`'${name}' is not an internal topic`)
  }
}

/**
 * Chooses the replication factor and minimum ISR of `__share_group_state`. By default the factor is capped at that of
 * `__consumer_offsets`. Small clusters often configure only the latter, and Kafka's default of 3 would break their
 * share groups.
 */
function shareTopicReplicas(config: BrokerConfig): { replicationFactor: number; minIsr: number } {
  const own = config.get('share.coordinator.state.topic.replication.factor')
  const minIsr = config.get('share.coordinator.state.topic.min.isr')
  const ofOffsets = config.get('offsets.topic.replication.factor')
  if (own <= ofOffsets || config.effective.has('share.coordinator.state.topic.replication.factor')) {
    return { replicationFactor: own, minIsr }
  }
  return {
    replicationFactor: ofOffsets,
    minIsr: config.effective.has('share.coordinator.state.topic.min.isr') ? minIsr : 1,
  }
}

/**
 * Defines an auto-created user topic. The partition count and replication factor come from this broker's configuration
 * if set there, and otherwise from the controller's.
 */
function userTopic(name: string, config: BrokerConfig): NewTopic {
  return {
    name,
    numPartitions: config.effective.has('num.partitions') ? config.get('num.partitions') : -1,
    replicationFactor: config.effective.has('default.replication.factor')
      ? config.get('default.replication.factor')
      : -1,
    assignments: [],
    configs: [],
  }
}

function entries(configs: Readonly<Record<string, string | number>>): NewTopic['configs'] {
  return Object.entries(configs).map(([name, value]) => ({ name, value: String(value) }))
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
    return this.ensureTopic(internalTopic(name, this.#parts.config()))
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
    const config = this.#parts.config()
    const topicOf = (name: string) => (INTERNAL_TOPICS.includes(name) ? internalTopic : userTopic)(name, config)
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
    const { create, timeoutMs } = this.#parts
    return create({ topics: [...topics], timeoutMs, validateOnly: false }, client)
  }
}

function checked({ errorCode, errorMessage }: CreateTopicsResponse['topics'][number]): void {
  if (errorCode === ErrorCode.NONE || errorCode === ErrorCode.TOPIC_ALREADY_EXISTS) return
  throw new ApiError(errorCode as ErrorCode, errorMessage ?? undefined)
}
