import { HttpError } from '../../base/http.js'
import { now } from '../../runtime/node/real-time.js'
import type { Millis } from '../../runtime/ports.js'
import { FormatError } from '../formats/format.js'
import type { SchemaLookup } from './schema-lookup.js'

/** How long the list of ids stays valid. After that, an unknown id causes another lookup. */
const CURRENT_MS: Millis = 5000
/** Only this many of the newest versions of a subject are looked up. */
const VERSIONS_MAX = 200

/**
 * The schema ids registered for one topic's keys or values, collected from the topic's subjects. 64-bit integer keys
 * look like schema ids, so without this list almost every record could cause a registry lookup.
 */
export class OwnSchemaIds {
  /** Why the last attempt to list the ids has failed. */
  failure: string | undefined
  readonly #lookup: SchemaLookup
  readonly #topic: string
  readonly #subject: string
  readonly ids = new Set<number>()
  readonly #versions = new Set<string>()
  #currentUntil: Millis = -Infinity

  constructor(lookup: SchemaLookup, topic: string, subject: string) {
    this.#lookup = lookup
    this.#topic = topic
    this.#subject = subject
  }

  get isCurrent(): boolean {
    return now() < this.#currentUntil
  }

  forgetFailure(): void {
    if (this.failure !== undefined) this.#currentUntil = -Infinity
    this.failure = undefined
  }

  async update(): Promise<void> {
    const known = this.ids.size
    try {
      for (const subject of await listTopicSubjects(this.#lookup, this.#topic, this.#subject)) {
        for (const version of (await this.#lookup.versionsOf(subject)).slice(-VERSIONS_MAX)) {
          const name = `${version}/${subject}`
          if (!this.#versions.has(name)) this.ids.add(await this.#lookup.idOf(subject, version))
          this.#versions.add(name)
        }
      }
      this.failure = undefined
    } catch (error) {
      if (!(error instanceof HttpError || error instanceof FormatError)) throw error
      this.failure = error.message
    }
    // Throttle lookups after a failure or an unchanged list. Do not throttle after new ids, as more may follow soon.
    if (this.failure !== undefined || this.ids.size === known) this.#currentUntil = now() + CURRENT_MS
  }
}

/**
 * Lists the topic's subjects, including those of TopicRecordNameStrategy, such as `orders-com.acme.Order`. A name
 * with a further hyphen, such as `orders-eu-value`, is skipped because it belongs to another topic.
 */
export async function listTopicSubjects(lookup: SchemaLookup, topic: string, subject: string): Promise<string[]> {
  const prefix = `${topic}-`
  const listed = await lookup.subjectsWith(prefix)
  return [subject, ...listed.filter(name => !/^(key|value)$|-/.test(name.slice(prefix.length)))]
}
