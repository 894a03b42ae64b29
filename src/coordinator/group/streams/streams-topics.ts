import type { TopicClient, TopicMaker } from '../../../controller/internal-topics.js'
import type { Clock, Millis } from '../../../runtime/ports.js'
import type { InternalTopic } from './topology.js'

/** The most failed topic creations that are remembered. Beyond that, the oldest is forgotten and may be retried. */
const FAILURES_MAX = 1000
/** A failure's message is cut to this length, because it may quote a long option and must fit into a response. */
const REASON_LENGTH_MAX = 2000

/** Creates the internal topics of streams groups in the background. A later heartbeat reports any failure. */
export class StreamsTopics {
  readonly #topicMaker: Pick<TopicMaker, 'createFor'>
  readonly #clock: Clock
  readonly #underway = new Set<string>()
  readonly #failures = new Map<string, { readonly reason: string; readonly retryAt: Millis }>()

  constructor(topicMaker: Pick<TopicMaker, 'createFor'>, clock: Clock) {
    this.#topicMaker = topicMaker
    this.#clock = clock
  }

  /** Returns why the topic's last creation failed. Null if it did not fail, or if the back-off has passed. */
  failureOf(name: string): string | null {
    const failure = this.#failures.get(name)
    return failure !== undefined && this.#clock.now() < failure.retryAt ? failure.reason : null
  }

  /** Creates topics with the client's permissions and quota. After a failure, a topic is skipped for `backoffMs`. */
  create(topics: readonly InternalTopic[], client: TopicClient, backoffMs: Millis): void {
    const due = topics.filter(({ name }) => !this.#underway.has(name) && this.failureOf(name) === null)
    const requested = due.map(({ name, partitions, replicationFactor, topicConfigs }) => ({
      name,
      numPartitions: partitions,
      replicationFactor: replicationFactor === 0 ? -1 : replicationFactor,
      assignments: [],
      configs: topicConfigs.map(({ key, value }) => ({ name: key, value })),
    }))
    for (const [name, created] of this.#topicMaker.createFor(requested, client)) {
      this.#underway.add(name)
      this.#failures.delete(name)
      void created.catch(error => this.#onFailure(name, error, backoffMs)).finally(() => this.#underway.delete(name))
    }
  }

  #onFailure(name: string, { message }: Error, backoffMs: Millis): void {
    this.#failures.set(name, { reason: message.slice(0, REASON_LENGTH_MAX), retryAt: this.#clock.now() + backoffMs })
    if (this.#failures.size > FAILURES_MAX) this.#failures.delete(this.#failures.keys().next().value!)
  }
}
