import { ErrorCode } from '#protocol/errors.js'
import { allFinished, mapConcurrently } from '../../../base/concurrency.js'
import { sum } from '../../../base/lists.js'
import { OFFSETS_TOPIC } from '../../../controller/internal-topics.js'
import { trustBatches } from '../../../kafka-client/batch-order.js'
import type { Client, ClusterMetadata } from '../../../kafka-client/client.js'
import { checked, refusal } from '../../../kafka-client/failure.js'
import { fetchFromLeader, LATEST } from '../../../kafka-client/leader-requests.js'
import { byLeader } from '../../../kafka-client/partitions.js'
import { Report } from '../../transfer/report.js'
import type { GroupName, SavedGroup } from '../../transfer/saved.js'
import type { TxnPart } from '../../transfer/source/cut.js'
import { askCoordinatorsOnce, askForGroup } from '../../transfer/source/groups.js'
import { OffsetCommits } from '../../transfer/source/offset-commits.js'
import { SavedLog } from '../../transfer/source/saved-log.js'
import { listAll } from './requests.js'

/** The most records of `__consumer_offsets` to read for a checkpoint. A hanging transaction makes its tail long. */
const COMMITS_MAX = 100_000
const LIMITS = { isCommitted: false, waitMs: 0, partitionBytes: 1024 * 1024 }

/** Reads the consumer group offsets for one checkpoint, as transfer/source/offset-commits.ts describes. */
export class GroupReading {
  /** The partitions of `__consumer_offsets`, which the checkpoint must sample. Empty if they cannot be read. */
  logs: readonly SavedLog[] = []
  readonly report = new Report()
  readonly #client: Client
  readonly #commits = new OffsetCommits()
  readonly #groups = new Map<string, SavedGroup>()
  #unread = new Set<string | undefined>()

  constructor(client: Client) {
    this.#client = client
  }

  get isExact(): boolean {
    return this.logs.length > 0 || this.#groups.size === 0
  }

  /**
   * Fetches the committed offsets from the group coordinators. It also asks for the `known` groups that ListGroups no
   * longer returns. `ends` has the end offsets of the source's partitions.
   *
   * The caller must read `ends` before this call, and sample the checkpoint's high watermarks only after it.
   */
  async begin(
    offsetsTopic: ClusterMetadata['topics'][number] | undefined,
    known: readonly GroupName[],
    ends: ReadonlyMap<string, number>,
  ): Promise<void> {
    this.logs = (offsetsTopic?.partitions ?? []).map(({ partitionIndex: partition, leaderId, leaderEpoch }) => {
      const log = new SavedLog({ topic: OFFSETS_TOPIC, partition }, null)
      return Object.assign(log, { leader: leaderId < 0 ? null : leaderId, leaderEpoch, isCompacted: true })
    })
    for (const [at, stable] of (await listAll(this.#client, this.logs, LATEST, true)).entries()) {
      this.logs[at]!.startAt(stable)
      this.#commits.listenTo(this.logs[at]!)
    }
    await askCoordinatorsOnce(this.#client, this.#groups, this.report)
    const unlisted = known.filter(({ id }) => !this.#groups.has(id))
    const shared = [...this.#groups.values()].filter(({ type }) => type === 'share')
    const ask = (group: GroupName) => askForGroup(this.#client, group, this.#groups, this.report, ends)
    await mapConcurrently([...unlisted, ...shared], ask)
    this.#unread = new Set(this.report.problems.map(({ group }) => group))
  }

  /** Whether we failed to read this group's offsets. A failure without a group id counts for every group. */
  isUnread(id: string): boolean {
    return this.#unread.has(id) || this.#unread.has(undefined)
  }

  /** Reads the commits up to the last sample. */
  async catchUp(): Promise<void> {
    if (sum(this.logs.map(log => log.target - log.offset)) > COMMITS_MAX) this.logs = []
    for (let behind = this.#behind; behind.length > 0; behind = this.#behind) {
      await allFinished(byLeader(behind).map(led => this.#fetch(led)))
    }
    if (!this.#commits.isReadable) this.logs = []
  }

  groups(late: ReadonlySet<TxnPart>): SavedGroup[] {
    const groups = [...this.#groups.values()]
    return this.logs.length === 0 ? groups : this.#commits.appliedTo(groups, late)
  }

  get #behind(): SavedLog[] {
    return this.logs.filter(log => !log.isDone)
  }

  async #fetch(led: readonly SavedLog[]): Promise<void> {
    const positions = led.map(log => log.position)
    for (const [at, result] of (await fetchFromLeader(this.#client, positions, LIMITS)).entries()) {
      const log = led[at]!
      if (result.errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED) {
        this.logs = []
        return
      }
      const { records, damage } = await trustBatches(this.#client, positions[at]!, checked(result, log.name))
      const taken = log.take(records, 0, 0)
      // If `__consumer_offsets` is damaged, stop reading it. We can still use the offsets from the coordinators, but
      // they may not match exactly the transactions that the checkpoint includes.
      if (damage !== null && !log.isDone) {
        this.logs = []
        return
      }
      const isIncomplete = typeof taken === 'string' || log.holes.areNew || (at === 0 && taken === null && !log.isDone)
      if (isIncomplete) throw refusal({ errorCode: ErrorCode.OFFSET_NOT_AVAILABLE }, log.name)
    }
  }
}
