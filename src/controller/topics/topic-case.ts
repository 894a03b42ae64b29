import type { TopicsImage } from '../../metadata/image.js'
import { METADATA_TOPIC } from '../../metadata/metadata-log.js'
import { INTERNAL_TOPICS } from '../internal-topics.js'

/**
 * Finds topic names that differ only in case. The folder of a partition is named after its topic, so a file system that
 * ignores case, as on Windows and macOS, cannot store both topics.
 */
export class TopicCases {
  /** The existing topic names, keyed by their lowercase form. */
  readonly #names = new Map<string, string>()

  /** Collects all topic names. Internal topic names are always reserved, so that no user topic can block them. */
  constructor(topics: TopicsImage) {
    for (const { name } of topics.all()) this.add(name)
    for (const name of [METADATA_TOPIC, ...INTERNAL_TOPICS]) this.add(name)
  }

  add(name: string): void {
    this.#names.set(name.toLowerCase(), name)
  }

  /** Why a topic cannot have this name; null if it can. */
  problemOf(name: string): string | null {
    const other = this.#names.get(name.toLowerCase())
    if (other === undefined || other === name) return null
    return (
      `Topic '${name}' collides with topic '${other}': the file system of the log directories ignores case, so both ` +
      'would use the same folders.'
    )
  }
}
