/** Warns when `consume` skips offsets that have no records, unless compaction explains the gap. */
import { entryOf } from '../../../base/lists.js'
import { topicValues } from '../../../kafka-client/admin/configs.js'
import { Failure } from '../../../kafka-client/failure.js'
import type { OffsetRange } from '../../../kafka-client/gaps.js'
import { nameOf, type TopicPartition } from '../../../kafka-client/partitions.js'
import type { Transport } from '../../../kafka-client/transport.js'
import { counted } from '../table.js'

const WARNINGS_MAX = 20

export class MissingRecords {
  readonly #client: Transport
  readonly #warn: (message: string) => void
  /** For each topic in which we found a gap: whether it is compacted, or null if we may not read its configs. */
  readonly #isCompacted = new Map<string, Promise<boolean | null>>()
  #gaps = 0
  #hasUnexplainedGap = false
  #isOvertaken = false

  constructor(client: Transport, warn: (message: string) => void) {
    this.#client = client
    this.#warn = warn
  }

  readonly onGap = async (id: TopicPartition, { startOffset, endOffset }: OffsetRange): Promise<void> => {
    const fact = `${nameOf(id)}: offsets ${startOffset} to ${endOffset - 1} have no records`
    const isCompacted = await entryOf(this.#isCompacted, id.topic, () => this.#readIsCompacted(id.topic, fact))
    this.#hasUnexplainedGap ||= isCompacted === null
    if (isCompacted === false && ++this.#gaps <= WARNINGS_MAX)
      this.#warn(`${fact}, although the topic is not compacted`)
  }

  readonly onOvertaken = (): void => {
    this.#isOvertaken = true
  }

  /** Throws Failure if the output lacks records. */
  check(): void {
    if (this.#isOvertaken)
      throw new Failure('records were deleted before they were read. To accept that, add --allow-gaps')
    if (this.#gaps === 0) {
      if (this.#hasUnexplainedGap)
        throw new Failure('records may be missing. If the topic is compacted, add --allow-gaps')
      return
    }
    const advice = 'If the topic was compacted earlier, add --allow-gaps'
    throw new Failure(`records are missing in ${counted(this.#gaps, 'range')} of offsets. ${advice}`)
  }

  async #readIsCompacted(name: string, fact: string): Promise<boolean | null> {
    const values = await topicValues(this.#client, [{ name }], ['cleanup.policy'])
    const policy = values.get(name)?.get('cleanup.policy')
    if (typeof policy === 'string') return policy.includes('compact')
    // Warn only once for each topic, because a compacted topic has many gaps.
    this.#warn(`${fact}. That is normal only in a compacted topic. To check it, this user needs DescribeConfigs`)
    return null
  }
}
