import { HttpError } from '../../../../base/http.js'
import { entryOf } from '../../../../base/lists.js'
import { Pace } from '../../../../base/pace.js'
import { mirrorOfTopic } from '../../../../kafka-client/admin/mirror-marks.js'
import { SCHEMAS_TOPIC } from '../../../../kafka-client/admin/topics.js'
import { findTopics, type Topic } from '../../../../kafka-client/partitions.js'
import { now, soon, startTimer } from '../../../../runtime/node/real-time.js'
import type { Millis } from '../../../../runtime/ports.js'
import type { ConsoleContext } from '../../route.js'
import { SharedReading } from '../shared-reading.js'
import { type Activity, computeActivity, missedBefore } from './activity.js'
import { takeSample } from './sample.js'

const WATCHES_MAX = 50
const IDLE_MS: Millis = 300_000

interface Watch {
  readonly reading: SharedReading<Activity>
  cancelTimer(): void
}

const byUser = new WeakMap<ConsoleContext, Watches>()

export function watchesOf(context: ConsoleContext): Watches {
  return entryOf(byUser, context, () => new Watches(context))
}

/** Finds one topic, or all if `name` is null. Protects the state of the registry and of mirrors as internal. */
export async function topicsNamed(context: ConsoleContext, name: string | null): Promise<Topic[]> {
  const topics = await findTopics(context.client, name === null ? null : [name])
  if (name !== null && topics.length === 0) throw new HttpError(404, `The topic ${name} does not exist.`)
  return topics.map(topic => (isInternal(context, topic) ? { ...topic, isInternal: true } : topic))
}

/** Whether a topic has the state of the cluster, of the registry or of a mirror. */
export function isInternal({ node }: ConsoleContext, topic: Topic): boolean {
  const schemasTopic = node?.parts?.config().get('registry.topic') ?? SCHEMAS_TOPIC
  return topic.isInternal || topic.name === schemasTopic || mirrorOfTopic(topic.name) !== null
}

class Watches {
  readonly #context: ConsoleContext
  /** The cached activity by topic name, least recently used first. The key null stands for all topics. */
  readonly #watches = new Map<string | null, Watch>()

  constructor(context: ConsoleContext) {
    this.#context = context
    context.signal.addEventListener('abort', () => {
      for (const name of this.#watches.keys()) this.#remove(name)
    })
  }

  /** Returns the recent activity of one topic, or of all topics if `name` is null. */
  read(name: string | null): Promise<Activity> {
    const reading = this.#watches.get(name)?.reading ?? this.#readingOf(name)
    this.#remove(name)
    if (this.#watches.size >= WATCHES_MAX) this.#remove(this.#watches.keys().next().value ?? null)
    if (!this.#context.signal.aborted) {
      this.#watches.set(name, { reading, cancelTimer: startTimer(IDLE_MS, () => this.#remove(name)) })
    }
    return reading.get()
  }

  /** Drops the cached readings that include a topic. Call it after changing the topic. */
  expire(name: string): void {
    for (const key of [name, null]) this.#watches.get(key)?.reading.expire()
  }

  #readingOf(name: string | null): SharedReading<Activity> {
    const { client, history, signal } = this.#context
    let latest: Activity | null = null
    return new SharedReading(async () => {
      const sample = await takeSample(client, await topicsNamed(this.#context, name))
      const isRecreated = name !== null && latest?.topics[0]?.id !== sample.topics[0]!.id
      const previous = isRecreated ? null : latest
      const pace = new Pace({ now, soon }, signal)
      const missed = await missedBefore(sample, previous, name !== null, history?.snapshots ?? [], pace)
      latest = computeActivity(sample, previous, name !== null, missed)
      return latest
    }, now)
  }

  #remove(name: string | null): void {
    this.#watches.get(name)?.cancelTimer()
    this.#watches.delete(name)
  }
}
