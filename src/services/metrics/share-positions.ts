import { ErrorCode } from '#protocol/errors.js'
import type { GroupMachine } from '../../coordinator/group/group-machine.js'
import { coordinatorKeyOf, type ShareKey, type ShareStateClient } from '../../coordinator/share/share-state.js'
import type { TopicsImage } from '../../metadata/image.js'
import { type Scrape, toLabel } from './catalog.js'
import type { ConsumedTopic, GroupPosition } from './group-metrics.js'

/** Limits our pending reads, so that scrapes leave most of the ShareStateClient's capacity to acknowledgements. */
const PENDING_MAX = 50_000

/** Reads the start offsets of this broker's share groups from the share coordinators, for one scrape. */
export class SharePositions {
  /** The share groups' positions per topic. A position is null until the coordinator has responded. */
  readonly topics: ConsumedTopic[] = []
  readonly answers: Promise<void>[] = []
  readonly #client: Pick<ShareStateClient, 'readSummary'>
  readonly #pending: Set<string>

  /** All scrapes share `pending`, the set of partitions being read, so that none is read twice at the same time. */
  constructor(client: Pick<ShareStateClient, 'readSummary'>, pending: Set<string>) {
    this.#client = client
    this.#pending = pending
  }

  *ask(shards: readonly GroupMachine[], topics: TopicsImage): Scrape {
    for (const group of shards.flatMap(({ groups }) => [...groups.values()])) {
      if (group.type !== 'share') continue
      const { groupId } = group
      for (const [topicId, indexes] of group.partitions?.initialized ?? []) {
        const topic = topics.byId(topicId)?.name
        if (topic === undefined) continue
        const partitions = new Map<number, GroupPosition | null>()
        this.topics.push({ group: toLabel(groupId), topic, partitions })
        for (const partition of indexes) {
          this.answers.push(this.#read({ groupId, topicId, partition }, partitions))
          yield
        }
      }
    }
  }

  async #read(key: ShareKey, positions: Map<number, GroupPosition | null>): Promise<void> {
    positions.set(key.partition, null)
    const id = coordinatorKeyOf(key)
    if (this.#pending.has(id) || this.#pending.size >= PENDING_MAX) return
    this.#pending.add(id)
    const { errorCode, startOffset, deliveryCompleteCount } = await this.#client.readSummary(key)
    this.#pending.delete(id)
    if (errorCode !== ErrorCode.NONE) return
    positions.set(key.partition, { offset: startOffset, finished: Math.max(0, deliveryCompleteCount) })
  }
}
