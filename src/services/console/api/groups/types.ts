/** The JSON of the group routes. A number that could not be read is null, and `gaps` lists the reasons. */

export interface GroupRow {
  readonly group: string
  readonly type: string
  readonly state: string
  readonly members: number | null
  /** The total lag of the group. If the list is filtered by a topic, only the lag in that topic. */
  readonly lag: number | null
  /** The first few topics in which the group has offsets. `topicCount` is their total number. */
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

/** The offsets of a reset. The preview returns this plan, and the page sends it back to apply it. */
export interface ResetPlan {
  readonly group: string
  readonly offsets: readonly ResetRow[]
}

/** The reason why a consumer skips an offset. */
export type Skipped = 'deleted' | 'compacted' | 'marker' | 'aborted'

/** The result of searching a partition for the next message that a group will consume. */
export interface NextMessage {
  /**
   * 'found': the message is at `offset`. 'held': the message is at `offset`, but an open transaction blocks it. 'end':
   * there is no message, and `offset` is the log end. 'unfinished': the search timed out at `offset`.
   */
  readonly outcome: 'found' | 'held' | 'end' | 'unfinished'
  readonly offset: number
  /** Why the offsets between the committed offset and `offset` were skipped. */
  readonly skipped: readonly Skipped[]
}
