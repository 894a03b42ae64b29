/** One request from a watched client. It holds only names and numbers, not the full messages. */
export interface TimelineEntry {
  /** The sequence number of this entry in the timeline. */
  readonly number: number
  readonly timestamp: number
  readonly api: string
  readonly version: number
  /** The address and port of the client. */
  readonly connection: string
  /** `noResponse`: Produce with acks=0. `closed`: the connection closed before the response. */
  state: 'waiting' | 'responded' | 'noResponse' | 'closed'
  durationMs: number | null
  topics: Names
  groups: Names
  errors: readonly string[]
  /** The number of records that were produced or fetched. Null for other APIs. */
  records: number | null
  /** The combined size of the request and response. Null if the size could leak information about a password. */
  bytes: number | null
}

export interface Names {
  readonly first: readonly string[]
  readonly count: number
}

export interface TimelineSnapshot {
  /** When recording began. */
  readonly since: number
  /** The recorded requests, oldest first. */
  readonly entries: readonly Readonly<TimelineEntry>[]
  /** The number of requests since recording began, including skipped ones. */
  readonly requests: number
  /** The number of requests that were not recorded because they came too fast. */
  readonly skipped: number
}
