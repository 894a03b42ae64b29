import { ErrorCode, errorName } from '#protocol/errors.js'
import type { CoordinatorLink } from './coordinator-link.js'
import { type GroupMembership, PartitionsLost, Refused } from './membership.js'

export interface Beat {
  readonly groupId: string
  readonly memberId: string
  readonly memberEpoch: number
  readonly instanceId: string | null
  /** Send all fields, as clients do when they join and after an error. */
  readonly isFull: boolean
  /** Null if unchanged. */
  readonly owned: readonly string[] | null
}

export interface BeatResult {
  readonly errorCode: number
  readonly memberEpoch: number
  readonly assignment: readonly string[] | null
}

/** What differs between the heartbeats of consumer, share and streams groups. */
export interface HeartbeatProtocol extends Pick<GroupMembership, 'subscribes' | 'resubscribe'> {
  send(beat: Beat): Promise<BeatResult>
}

const LEAVE = -1
const LEAVE_TEMPORARILY = -2
const FENCED: readonly number[] = [ErrorCode.FENCED_MEMBER_EPOCH, ErrorCode.UNKNOWN_MEMBER_ID]
const REFUSED: readonly number[] = [
  ErrorCode.UNRELEASED_INSTANCE_ID,
  ErrorCode.FENCED_INSTANCE_ID,
  ErrorCode.GROUP_ID_NOT_FOUND,
]

/** Membership in a group whose coordinator assigns the partitions. */
export class HeartbeatMembership implements GroupMembership {
  readonly memberId: string
  readonly instanceId: string | null
  epoch = 0
  readonly #link: CoordinatorLink
  readonly #protocol: HeartbeatProtocol
  /** The last successful heartbeat. */
  #reported: { readonly lookups: number; readonly owned: string } | null = null

  constructor(link: CoordinatorLink, protocol: HeartbeatProtocol, memberId: string, instanceId: string | null) {
    this.#link = link
    this.#protocol = protocol
    this.memberId = memberId
    this.instanceId = instanceId
  }

  subscribes(topic: string): boolean {
    return this.#protocol.subscribes(topic)
  }

  resubscribe(): void {
    this.#protocol.resubscribe()
  }

  async heartbeat(owned: readonly string[]): Promise<readonly string[] | null> {
    const link = this.#link
    // An abandoned heartbeat that arrives late can take the only response with a new assignment.
    const isFull =
      this.#reported?.lookups !== link.lookups || (link.hasAbandonedRequest && link.client.random.below(16) === 0)
    const isChanged = isFull || this.#reported?.owned !== String(owned)
    this.#reported = null
    const { errorCode, memberEpoch, assignment } = await this.#send(this.epoch, isFull, isChanged ? owned : null)
    if (FENCED.includes(errorCode) || REFUSED.includes(errorCode)) {
      link.world.coverage.count(`heartbeat: ${errorName(errorCode)}`)
      this.epoch = 0
      throw FENCED.includes(errorCode) ? new PartitionsLost() : new Refused()
    }
    link.expectNoError('a heartbeat', errorCode)
    this.#reported = { lookups: link.lookups, owned: String(owned) }
    this.epoch = memberEpoch
    return assignment
  }

  async leave(): Promise<void> {
    const isTemporary = this.instanceId !== null && this.#link.client.random.below(4) > 0
    const { errorCode } = await this.#send(isTemporary ? LEAVE_TEMPORARILY : LEAVE, false, null)
    if (FENCED.includes(errorCode) || REFUSED.includes(errorCode)) return
    this.#link.expectNoError('the last heartbeat', errorCode)
    if (isTemporary) this.#link.world.coverage.count('static member left temporarily')
  }

  #send(memberEpoch: number, isFull: boolean, owned: readonly string[] | null): Promise<BeatResult> {
    const { memberId, instanceId } = this
    return this.#protocol.send({ groupId: this.#link.groupId, memberId, instanceId, memberEpoch, isFull, owned })
  }
}
