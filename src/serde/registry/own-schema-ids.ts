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
 * The ids of the schemas that are registered for the keys or the values of one topic. They are listed from the
 * subjects, because a topic with long keys would otherwise ask the registry for a new id at almost each record.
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
      for (const subject of await this.#subjects()) {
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
    // If new ids were found, more may follow soon. So pause lookups only after a failure or an unchanged list.
    if (this.failure !== undefined || this.ids.size === known) this.#currentUntil = now() + CURRENT_MS
  }

  /** Lists the topic's subjects, including TOPIC-RECORDNAME. A further hyphen indicates another topic. */
  async #subjects(): Promise<string[]> {
    const prefix = `${this.#topic}-`
    const listed = await this.#lookup.subjectsWith(prefix)
    return [this.#subject, ...listed.filter(name => !/^(key|value)$|-/.test(name.slice(prefix.length)))]
  }
}
