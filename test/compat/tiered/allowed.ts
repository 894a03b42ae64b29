import type { AllowedDifference } from '../ask/allowed.js'

/** The intended differences from Kafka with tiered storage. */
export const allowedDifferences: readonly AllowedDifference[] = [
  {
    step: /"about":"the largest time is remote"/,
    field: /\/(offset|timestamp|leaderEpoch): /,
    reason: 'The lookup of the largest timestamp includes remote segments; Kafka looks only at local ones.',
  },
  {
    step: /"about":"a segment whose first copy was deleted"/,
    field: /\/errorCode: 0 \| 1$|\| (-1|null|"")$|\/records: "0/,
    reason: 'A topic that is tiered again copies all its local segments; Kafka loses those that it had copied before.',
  },
  {
    step: /"about":"over the copy quota"/,
    field: /\/offset: (155 \| 131|156 \| 132)$/,
    reason: 'A new copy quota does not count the bytes before it was set, so one more segment is copied at once.',
  },
  {
    step: /"about":"a limit inside of a batch"/,
    field: /\/records: "0/,
    reason: 'A remote read returns whole batches; Kafka fills the limit with a part of the next one.',
  },
  {
    step: /"about":"a limit of zero"/,
    field: /\/records: \[\{"baseOffset":0,/,
    reason: 'With a limit of zero, a remote read returns one batch, like a local one; in Kafka, it returns none.',
  },
  {
    step: /"about":"all aborted transactions"/,
    field: /abortedTransactions: \[\] \|/,
    reason: 'A remote read without transactional batches lists no aborted transactions.',
  },
  {
    step: /"about":"a last fetched epoch in the future"/,
    field: /errorCode: 1 \| 0$|: (-1|"") \|/,
    reason: 'An unknown last fetched epoch is out of range in both tiers; Kafka ignores it for remote offsets.',
  },
  {
    step: /"__remote_log_metadata","configurationKeys":\["flush.messages"\]/,
    field: /\/value: "1" |configSource|synonyms/,
    reason: 'The metadata topic has flush.messages=1, because local segments are deleted on the word of its records.',
  },
  {
    step: /"__remote_log_metadata","configurationKeys":\["unclean.leader.election.enable"\]/,
    field: /configSource|synonyms/,
    reason: 'The metadata topic never has unclean elections, whatever the default of the brokers is.',
  },
]
