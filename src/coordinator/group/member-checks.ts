/** Checks whether a client may join a consumer, share or streams group, or commit its offsets. */
import { ApiError, ErrorCode } from '#protocol/errors.js'
import type { CommitCommand, CommitTransactionalCommand } from './group-commands.js'
import type { GroupBase, ModernGroupType } from './group-rules.js'
import type { GroupTurn } from './group-turn.js'

const SIZE_OPTIONS = {
  consumer: 'group.consumer.max.size',
  share: 'group.share.max.size',
  streams: 'group.streams.max.size',
} as const

type ModernGroup = GroupBase & { readonly type: ModernGroupType }

/**
 * The limit for (member count × bytes in the group id). One batch can hold three records per member, each with the
 * group id in its key, and that batch must fit into a log segment.
 */
const GROUP_ID_BYTES_MAX = 16_000_000

export function capacityOf(turn: GroupTurn, { type, groupId }: ModernGroup): number {
  const configured = turn.cluster.broker[SIZE_OPTIONS[type]]
  return Math.min(configured, Math.floor(GROUP_ID_BYTES_MAX / Buffer.byteLength(groupId)))
}

/** Throws ApiError if the group cannot have another member. */
export function requireVacancy(turn: GroupTurn, group: ModernGroup): void {
  const capacity = capacityOf(turn, group)
  if (group.members.size < capacity) return
  const message = `The ${group.type} group has reached its maximum capacity of ${capacity} members.`
  throw new ApiError(ErrorCode.GROUP_MAX_SIZE_REACHED, message)
}

export function unknownMember(groupId: string, memberId: string): ApiError {
  return new ApiError(ErrorCode.UNKNOWN_MEMBER_ID, `Member ${memberId} is not a member of group ${groupId}.`)
}

export function unreleasedInstance(memberId: string, instanceId: string, ownerId: string): ApiError {
  const refusal = `Static member ${memberId} with instance id ${instanceId} cannot join the group`
  return new ApiError(
    ErrorCode.UNRELEASED_INSTANCE_ID,
    `${refusal} because the instance id is owned by ${ownerId} member.`,
  )
}

interface Members<Member> {
  readonly groupId: string
  readonly members: ReadonlyMap<string, Member>
  staticMember(instanceId: string): Member | undefined
}

/** Returns the member that sent a request. Throws ApiError if the member is unknown or has been replaced. */
export function requireMember<Member extends { readonly memberId: string }>(
  group: Members<Member>,
  memberId: string,
  instanceId: string | null,
): Member {
  const member = instanceId === null ? group.members.get(memberId) : group.staticMember(instanceId)
  if (member?.memberId === memberId) return member
  if (instanceId === null) throw unknownMember(group.groupId, memberId)
  if (member === undefined) throw new ApiError(ErrorCode.UNKNOWN_MEMBER_ID, `Instance id ${instanceId} is unknown.`)
  const message = `Static member ${memberId} with instance id ${instanceId} was fenced by member ${member.memberId}.`
  throw new ApiError(ErrorCode.FENCED_INSTANCE_ID, message)
}

export function mayCommitWithoutMember(group: GroupBase, command: CommitCommand | CommitTransactionalCommand): boolean {
  const { type, memberId, groupInstanceId, generationId } = command
  if (generationId < 0 && group.members.size === 0) return true
  // Transactional commits may name no member, because producers before Kafka 2.5 do not send the consumer's id.
  return type === 'commitTransactional' && generationId === -1 && memberId === '' && groupInstanceId === null
}
