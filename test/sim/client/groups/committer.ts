import { ErrorCode, errorName } from '#protocol/errors.js'
import { OffsetCommit } from '#protocol/messages/offset-commit.js'
import type { OwnershipChecker, Tenure } from '../../checkers/ownership.js'
import { QUEUE_TOPIC, SIDE_TOPIC } from '../../group-plan.js'
import type { CoordinatorLink } from './coordinator-link.js'
import { REPARTITION_TOPIC } from './heartbeat-protocols.js'
import type { Worker } from './member.js'
import { byTopic, type GroupMembership, topicOf } from './membership.js'

/** Other topics may be deleted, together with their offsets. */
const LASTING_TOPICS = [QUEUE_TOPIC, SIDE_TOPIC, REPARTITION_TOPIC]
const REFUSALS: readonly number[] = [
  ErrorCode.STALE_MEMBER_EPOCH,
  ErrorCode.UNKNOWN_MEMBER_ID,
  ErrorCode.ILLEGAL_GENERATION,
  ErrorCode.REBALANCE_IN_PROGRESS,
  ErrorCode.FENCED_INSTANCE_ID,
  ErrorCode.GROUP_ID_NOT_FOUND,
]

/** Commits offsets of the partitions that a member believes it owns. */
export class Committer implements Worker {
  readonly #link: CoordinatorLink
  readonly #membership: GroupMembership
  readonly #checker: OwnershipChecker
  #tenures: Tenure[] = []
  #assignment: readonly string[] = []
  /** Partitions that were given up in this epoch. A late commit for them follows. */
  #revoked: { readonly tenures: readonly Tenure[]; readonly epoch: number } | null = null
  /** The application hangs: heartbeats go on, but it gives up nothing until the coordinator removes the member. */
  #isStuck = false

  constructor(link: CoordinatorLink, membership: GroupMembership, checker: OwnershipChecker) {
    this.#link = link
    this.#membership = membership
    this.#checker = checker
  }

  get owned(): readonly string[] {
    return this.#tenures.map(({ partition }) => partition)
  }

  assign(partitions: readonly string[]): void {
    const { memberId, instanceId, epoch } = this.#membership
    const { world, client, groupId } = this.#link
    // Epochs start again when an empty group changes its type, so only the commits of that group are checked.
    // The successor of a static member can be in epoch 0.
    if (groupId !== 'migrating' && epoch > 0) this.#checker.assigned(instanceId ?? memberId, epoch, partitions)
    this.#assignment = partitions
    for (const partition of partitions) {
      if (!this.owned.includes(partition)) this.#tenures.push(this.#checker.begin(memberId, partition))
    }
    if (this.#tenures.length > partitions.length && !world.isHealed && client.random.below(8) === 0) {
      world.coverage.count('member did not revoke its partitions')
      this.#isStuck = true
    }
  }

  lose(): void {
    this.#tenures = []
    this.#assignment = []
    this.#revoked = null
    this.#isStuck = false
  }

  async work(): Promise<void> {
    const { epoch } = this.#membership
    const { random } = this.#link.client
    const late = this.#revoked
    if (late !== null && late.epoch < epoch && random.below(3) === 0) {
      this.#revoked = null
      await this.#commit(late.tenures, late.epoch)
    }
    await this.#commit(this.#tenures, epoch)
    const tenures = this.#tenures.filter(({ partition }) => !this.#assignment.includes(partition))
    if (tenures.length === 0 || (this.#isStuck && !this.#checker.isVoid) || random.below(3) === 0) return
    this.#tenures = this.#tenures.filter(tenure => !tenures.includes(tenure))
    this.#revoked = { tenures, epoch }
  }

  async stop(isOrderly: boolean): Promise<void> {
    if (isOrderly) await this.#commit(this.#tenures, this.#membership.epoch)
  }

  async #commit(tenures: readonly Tenure[], epoch: number): Promise<void> {
    const link = this.#link
    const lasting = tenures.filter(({ partition }) => LASTING_TOPICS.includes(topicOf(partition)))
    if (lasting.length === 0) return
    const commits = new Map(lasting.map(tenure => [tenure.partition, this.#checker.willCommit(tenure)]))
    const response = await link.ask(OffsetCommit, 9, {
      groupId: link.groupId,
      generationIdOrMemberEpoch: epoch,
      memberId: this.#membership.memberId,
      groupInstanceId: this.#membership.instanceId,
      topics: byTopic([...commits.keys()]).map(({ topic, partitions }) => ({
        name: topic,
        partitions: partitions.map(partitionIndex => {
          const committedOffset = commits.get(`${topic}-${partitionIndex}`)!.offset
          return { partitionIndex, committedOffset, committedMetadata: null }
        }),
      })),
    })
    let failure: number = ErrorCode.NONE
    for (const { name, partitions } of response.topics) {
      for (const { partitionIndex, errorCode } of partitions) {
        const outcome = errorCode === ErrorCode.NONE ? 'accepted' : REFUSALS.includes(errorCode) ? 'refused' : 'failed'
        this.#checker.answered(commits.get(`${name}-${partitionIndex}`)!, outcome)
        if (outcome === 'accepted') link.world.history.commits++
        else if (outcome === 'refused') link.world.coverage.count(`commit: ${errorName(errorCode)}`)
        else failure = errorCode
      }
    }
    link.expectNoError('OffsetCommit', failure)
  }
}
