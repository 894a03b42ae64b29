/** Numbers that could not be read are null. `gaps` has sentences that say why. */

export interface GroupRow {
  readonly group: string
  readonly type: string
  readonly state: string
  readonly members: number | null
  /** In a list for one topic: the lag in that topic. */
  readonly lag: number | null
  /** The first few of `topicCount` topics with offsets. */
  readonly topics: readonly string[]
  readonly topicCount: number
}

export interface GroupListing {
  readonly groups: readonly GroupRow[]
  readonly gaps: readonly string[]
}

export interface GroupMember {
  readonly id: string
  readonly clientId: string
  readonly host: string
  readonly partitions: readonly { readonly topic: string; readonly partition: number }[]
}

export interface GroupPartition {
  readonly topic: string
  readonly partition: number
  readonly offset: number | null
  readonly end: number | null
  readonly lag: number | null
}

export interface GroupDetail {
  readonly group: string
  readonly type: string
  readonly state: string
  readonly lag: number | null
  readonly members: readonly GroupMember[]
  readonly partitions: readonly GroupPartition[]
  readonly gaps: readonly string[]
}

export type ResetKind = 'earliest' | 'latest' | 'time' | 'offset' | 'shift'

export interface ResetRow {
  readonly topic: string
  readonly partition: number
  readonly previous: number | null
  readonly offset: number
  readonly lag: number
}

/** The response of the preview, and the request that applies it. */
export interface ResetPlan {
  readonly group: string
  readonly offsets: readonly ResetRow[]
}

/** Why offsets have no message for a consumer. */
export type Skipped = 'deleted' | 'compacted' | 'marker' | 'aborted'

/** What follows the offset of a group in a partition. */
export interface NextMessage {
  /**
   * 'found': `offset` has the message. 'held': it has one, but an open transaction holds it back. 'end': no message
   * follows, and `offset` is the end of the partition. 'unfinished': the search gave up at `offset`.
   */
  readonly outcome: 'found' | 'held' | 'end' | 'unfinished'
  readonly offset: number
  /** What lies between the offset of the group and `offset`. */
  readonly skipped: readonly Skipped[]
}
