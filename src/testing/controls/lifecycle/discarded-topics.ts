import type { FormerTopics } from '../../../controller/command.js'
import type { MetadataImage } from '../../../metadata/image.js'

/** The size of each table. Beyond it, the oldest entries are forgotten. */
const TOPICS_MAX = 100_000
/** Internal topics get new ids, from which their readers can tell that they must start over. */
const INTERNAL_TOPIC = /^__|^_schemas$/

/**
 * Gives a topic that a restore has discarded its id back, if it is created again. franz-go never accepts a new id for a
 * topic that it knows. With the old id and a higher leader epoch, clients see only a truncated log, as they do for the
 * topics of the snapshot.
 *
 * A topic that a client deletes loses its id for good, as in Kafka: a stopped node or tiered storage may still have
 * data under that id. A snapshot can hold such remains too. So an id is not reused if the restored snapshot or an
 * earlier one has it.
 */
export class DiscardedTopics implements FormerTopics {
  readonly #idsByName = new Map<string, string>()
  /** For each topic id, the number of the first snapshot that has it. */
  readonly #firstSnapshots = new Map<string, number>()
  #snapshotCount = 0
  #restoredSnapshot = 0
  #leaderEpoch = 0

  get leaderEpoch(): number {
    return this.#leaderEpoch
  }

  /** Notes the topics of a new snapshot, and returns its number. */
  noteSnapshot(image: MetadataImage): number {
    const snapshot = ++this.#snapshotCount
    for (const { id } of image.topics.all())
      setNewest(this.#firstSnapshots, id, this.#firstSnapshots.get(id) ?? snapshot)
    return snapshot
  }

  /** Notes the topics of the killed nodes. Clients have seen only leader epochs below `leaderEpoch`. */
  noteRestore(snapshot: number, images: readonly MetadataImage[], leaderEpoch: number): void {
    this.#restoredSnapshot = snapshot
    this.#leaderEpoch = leaderEpoch
    // The metadata of a node that was stopped earlier may still have deleted topics.
    const [newest] = images.toSorted((left, right) => right.offset - left.offset)
    for (const { name, id } of newest?.topics.all() ?? []) {
      if (!INTERNAL_TOPIC.test(name)) setNewest(this.#idsByName, name, id)
    }
  }

  takeId(name: string): string | undefined {
    const id = this.#idsByName.get(name)
    if (id === undefined) return undefined
    this.#idsByName.delete(name)
    return (this.#firstSnapshots.get(id) ?? Infinity) > this.#restoredSnapshot ? id : undefined
  }
}

function setNewest<Value>(table: Map<string, Value>, key: string, value: Value): void {
  table.delete(key)
  table.set(key, value)
  if (table.size > TOPICS_MAX) table.delete(table.keys().next().value!)
}
