/** Conditions that a heartbeat reports without an error. The member stays in the group. */
export const StatusCode = {
  STALE_TOPOLOGY: 0,
  MISSING_SOURCE_TOPICS: 1,
  INCORRECTLY_PARTITIONED_TOPICS: 2,
  MISSING_INTERNAL_TOPICS: 3,
  SHUTDOWN_APPLICATION: 4,
  ASSIGNMENT_DELAYED: 5,
  MISSING_CLIENT_TAGS: 6,
} as const

export interface Status {
  readonly statusCode: number
  readonly statusDetail: string
}

/** The text of a status is cut to this length, because it quotes ids and topics and must fit into a protocol string. */
const DETAIL_LENGTH_MAX = 10_900

export function status(name: keyof typeof StatusCode, statusDetail: string): Status {
  return { statusCode: StatusCode[name], statusDetail: statusDetail.slice(0, DETAIL_LENGTH_MAX) }
}
