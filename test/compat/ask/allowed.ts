/** An intended difference from Kafka's responses, with its reason. The list only shrinks. */
export interface AllowedDifference {
  /** Matches the step, a line of JSON. */
  readonly step: RegExp
  /** Matches the difference: `/path: ours | Kafka's`. */
  readonly field: RegExp
  readonly reason: string
}

export const syncingByDefault: AllowedDifference = {
  step: /"api":"(DescribeConfigs|CreateTopics)"/,
  field: /\/value: "1" \| "9223372036854775807"$/,
  reason: 'flush.messages and log.flush.interval.messages default to 1; Kafka never syncs by default.',
}

export const allowedDifferences: readonly AllowedDifference[] = [
  syncingByDefault,
  {
    step: /"api":"DescribeConfigs".*"resourceType":32/,
    field: /\/value: "read_committed" \| "read_uncommitted"$/,
    reason: 'share.isolation.level defaults to read_committed; in Kafka, to read_uncommitted.',
  },
  {
    // Only ids that no step has saved show as numbers.
    step: /"api":"ListTransactions"/,
    field: /\/producerId: \d{13} \| \d{1,3}$/,
    reason: 'Producer ids start at a random number; in Kafka, at 0.',
  },
  {
    step: /"api":"DescribeShareGroupOffsets".*"groupId":"queue-(members|topics|offsets|guarded)"/,
    field: /\/(startOffset|lag): \d+ \| -1$/,
    reason: 'A share group has its start offsets once it subscribes; in Kafka, only after its first acknowledgement.',
  },
  {
    step: /"about":"an empty salted password"/,
    field: /errorCode: 93 |errorMessage/,
    reason: 'An empty salted password is an UNACCEPTABLE_CREDENTIAL; Kafka says UNKNOWN_SERVER_ERROR.',
  },
  {
    step: /"api":"Sasl.*"about":"a renewal with another mechanism"/,
    field: /^(?!\/errorCode: 0 ).*\| absent$|^\/closed: absent/,
    reason: 'A re-authentication with another mechanism gets an error response; Kafka only closes the connection.',
  },
  {
    step: /"user":/,
    field: /errorMessage: "Request \w+ needs \w+ permission\." \| "Request Request\(/,
    reason: 'The message about a missing cluster permission names the API; Kafka prints its internal request object.',
  },
  {
    step: /"api":"Describe(UserScramCredentials|DelegationToken)".*"controller":true/,
    field: /errorCode: \d+ \| -1$|errorMessage|user:/,
    reason: 'A controller describes SCRAM credentials and tokens; Kafka advertises these APIs there, but they fail.',
  },
  {
    step: /"api":"(Add|Remove)RaftVoter"/,
    field: /match the cluster id .* \| .* match the cluster id /,
    reason: 'The message about a wrong cluster id contains the right one, and the two clusters have different ids.',
  },
  {
    step: /"api":"UpdateRaftVoter".*"clusterId":"other"/,
    field: /currentLeader: absent/,
    reason: 'UpdateRaftVoter does not name the leader to a node of another cluster; Kafka does.',
  },
  {
    step: /"about":"the fetch session of another user"/,
    field: /^\/errorCode: 70 |^\/responses: \[\] /,
    reason: 'The fetch session of another user is not found; Kafka responds with the names of its topics.',
  },
  {
    step: /"about":"the ACL code 0"/,
    field: /^/,
    reason: 'The code 0 in an ACL is handled like other unknown codes; Kafka closes the connection.',
  },
  {
    step: /"about":"null records"/,
    field: /^/,
    reason: 'The response to Produce with null records is INVALID_RECORD; Kafka 4.4 never responds.',
  },
  {
    step: /"log.cleaner.threads"/,
    field: /by zero/,
    reason: 'The error for log.cleaner.threads=0 says what is allowed; Kafka says "/ by zero".',
  },
  {
    step: /"about":"a partition twice"/,
    field: /^/,
    reason: 'If a Produce contains a partition twice, both batches are appended; Kafka silently drops the first one.',
  },
  {
    step: /"about":"an empty name"/,
    field: /^/,
    reason: 'An empty name is an INVALID_TOPIC; in Kafka, the whole DescribeTopicPartitions request fails.',
  },
  {
    step: /"about":"the last cursor"/,
    field: /nextCursor/,
    reason: 'There is no cursor after the last partition; Kafka returns a negative one after the largest integer.',
  },
  {
    step: /"about":"the zero id twice"/,
    field: /^/,
    reason: 'The zero topic id is unknown; in Kafka, a Fetch with two partitions of it fails.',
  },
  {
    step: /"about":"a protocol twice"/,
    field: /^/,
    reason: 'If a member names a protocol twice, the first one counts; in Kafka, the request and the group fail.',
  },
]
