import { HttpError } from '../../base/http.js'
import { now } from '../../runtime/node/real-time.js'
import type { Millis } from '../../runtime/ports.js'
import { FormatError } from '../formats/format.js'
import type { SchemaLookup } from './schema-lookup.js'

/** For this long, an id that the subjects did not have counts as foreign. A reader that follows a topic asks again. */
const CURRENT_MS: Millis = 5000
/** Of a subject with more versions, the newest count. */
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
  readonly #ids = new Set<number>()
  readonly #versions = new Set<string>()
  #currentUntil: Millis = -Infinity

  constructor(lookup: SchemaLookup, topic: string, subject: string) {
    this.#lookup = lookup
    this.#topic = topic
    this.#subject = subject
  }

  has(id: number): boolean {
    return this.#ids.has(id)
  }

  list(): number[] {
    return [...this.#ids]
  }

  get isCurrent(): boolean {
    return now() < this.#currentUntil
  }

  forgetFailure(): void {
    if (this.failure !== undefined) this.#currentUntil = -Infinity
    this.failure = undefined
  }

  async update(): Promise<void> {
    const known = this.#ids.size
    try {
      for (const subject of await this.#subjects()) {
        for (const version of (await this.#lookup.versionsOf(subject)).slice(-VERSIONS_MAX)) {
          const name = `${version}/${subject}`
          if (!this.#versions.has(name)) this.#ids.add(await this.#lookup.idOf(subject, version))
          this.#versions.add(name)
        }
      }
      this.failure = undefined
    } catch (error) {
      if (!(error instanceof HttpError || error instanceof FormatError)) throw error
      this.failure = error.message
    }
    // The next unknown id is probably another new version, so only a list without news counts as current.
    if (this.failure !== undefined || this.#ids.size === known) this.#currentUntil = now() + CURRENT_MS
  }

  /** TopicRecordNameStrategy makes subjects TOPIC-RECORDNAME. A name with a hyphen belongs to a longer topic. */
  async #subjects(): Promise<string[]> {
    const prefix = `${this.#topic}-`
    const listed = await this.#lookup.subjectsWith(prefix)
    return [this.#subject, ...listed.filter(name => !/^(key|value)$|-/.test(name.slice(prefix.length)))]
  }
}
