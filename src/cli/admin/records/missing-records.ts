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
  /** For each topic in which we found a gap: true if the topic should have no gaps, so that records are missing. */
  readonly #expectsNoGaps = new Map<string, Promise<boolean>>()
  #gaps = 0
  #isOvertaken = false

  constructor(client: Transport, warn: (message: string) => void) {
    this.#client = client
    this.#warn = warn
  }

  readonly onGap = async (id: TopicPartition, { startOffset, endOffset }: OffsetRange): Promise<void> => {
    const fact = `${nameOf(id)}: offsets ${startOffset} to ${endOffset - 1} have no records`
    if (!(await entryOf(this.#expectsNoGaps, id.topic, () => this.#isUncompacted(id.topic, fact)))) return
    if (++this.#gaps <= WARNINGS_MAX) this.#warn(`${fact}, although the topic is not compacted`)
  }

  readonly onOvertaken = (): void => {
    this.#isOvertaken = true
  }

  /** Throws Failure if the output lacks records. */
  check(): void {
    if (this.#isOvertaken)
      throw new Failure('records were deleted before they were read. To accept that, add --allow-gaps')
    if (this.#gaps === 0) return
    const advice = 'If the topic was compacted earlier, add --allow-gaps'
    throw new Failure(`records are missing in ${counted(this.#gaps, 'range')} of offsets. ${advice}`)
  }

  async #isUncompacted(name: string, fact: string): Promise<boolean> {
    const values = await topicValues(this.#client, [{ name }], ['cleanup.policy'])
    const policy = values.get(name)?.get('cleanup.policy')
    if (typeof policy === 'string') return !policy.includes('compact')
    // Only warn: most consumers may not describe configs, and they must still be able to read a compacted topic.
    this.#warn(`${fact}. That is normal only in a compacted topic. To check it, this user needs DescribeConfigs`)
    return false
  }
}
