import { asBuffer } from '#protocol/records/compression/compression.js'
import { fnv1a, PARTITIONER_NAMES, PARTITIONERS, type PartitionerName, partitionOfKey } from '../partitioners.js'

/** Keys prove a partitioner if the odds that they fit it by chance are at most 1 in this number. */
const PROOF_ODDS = 1000
const CONSEQUENCE = 'A key that is in two partitions loses its order'

/**
 * Checks whether the partitions that an input names are those that producers choose for its keys in the target topic.
 *
 * We do not know the partitioner of those producers, so the input fits if one known partitioner explains all of its
 * keys. A faithful copy of a topic that librdkafka wrote therefore gets no warning. But with several partitioners, a
 * few keys often fit one by chance. So all but the first, which is the default, need evidence: either enough keys, or
 * a record for the last partition, which shows that the source had as many partitions as the target.
 */
export class KeyPlacement {
  readonly #count: number
  readonly #usual: PartitionerName
  /** The partitioners that explain all keys so far. */
  #fitting: readonly PartitionerName[]
  /** The hashes of the keys, until there is enough evidence. */
  readonly #keys = new Set<number>()
  #hasEvidence = false
  /** Describes the first key that does not fit the default partitioner. It omits the key, which may be secret. */
  #misfit: string | null = null

  /** If `partitioner` is given, the keys must fit that one. */
  constructor(partitionCount: number, partitioner?: PartitionerName) {
    this.#count = partitionCount
    this.#fitting = partitioner === undefined ? PARTITIONER_NAMES : [partitioner]
    this.#usual = this.#fitting[0]!
  }

  /** Returns a warning for the record that rules out the last partitioner, and otherwise null. */
  add(key: Uint8Array | null, partition: number): string | null {
    const count = this.#count
    this.#hasEvidence ||= partition === count - 1
    // librdkafka sends an empty key to a random partition, like a missing one.
    if (!key?.length || count === 1 || this.#fitting.length === 0) return null
    this.#hasEvidence ||= count ** this.#keys.add(fnv1a(key)).size >= PROOF_ODDS
    const bytes = asBuffer(key)
    this.#fitting = this.#fitting.filter(name => partitionOfKey(bytes, count, name) === partition)
    if (this.#fitting[0] === this.#usual) return null
    this.#misfit ??=
      `a key goes to partition ${partition}, but with ${count} partitions, ` +
      `${PARTITIONERS[this.#usual].client} sends it to partition ${partitionOfKey(bytes, count, this.#usual)}`
    return this.#fitting.length === 0 ? `${this.#misfit}. ${CONSEQUENCE}` : null
  }

  /** Ends the input. Returns a warning if its keys fit only another partitioner, and perhaps by chance. */
  finish(): string | null {
    const [other] = this.#fitting
    if (other === undefined || this.#misfit === null || this.#hasEvidence) return null
    return `${this.#misfit}. That is right only for producers such as ${PARTITIONERS[other].client}. ${CONSEQUENCE}`
  }
}
