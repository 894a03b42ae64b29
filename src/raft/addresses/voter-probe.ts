/**
 * Checks whether the expected voter responds at an address.
 *
 * The probe is a pre-vote request, which Kafka understands too. It carries the cluster, node and directory ids, so any
 * other receiver rejects it. The probe must use exactly the receiver's epoch: with a lower epoch the receiver skips the
 * identity check, and a higher one would be adopted. So the probe first uses epoch 0 to learn the receiver's epoch,
 * then asks again with that epoch. Neither request changes the receiver's state.
 */
import { ErrorCode, errorName } from '#protocol/errors.js'
import type { ReplicaKey } from '../../metadata/voters.js'
import type { InboundResult, VoteCall } from '../machine/raft-calls.js'
import { failureOf } from '../network/channel.js'

/** The maximum number of requests per probe. Retries are needed if an election raises the epoch meanwhile. */
const ATTEMPTS_MAX = 4
/** The maximum length of a probe's error message, which may quote text from the peer. */
const PROBLEM_LENGTH_MAX = 200

export interface ProbeResult {
  /** Why the node is not reachable at the address; null if it is. */
  readonly problem: string | null
  /** Whether the node has confirmed that it is the expected voter. This takes a pre-vote, which Kafka 3.9 lacks. */
  readonly isConfirmed: boolean
}

export async function probeVoter(
  send: (call: VoteCall) => Promise<InboundResult>,
  candidate: ReplicaKey,
  voter: ReplicaKey,
): Promise<ProbeResult> {
  try {
    for (let attempt = 1, epoch = 0; ; attempt++) {
      const response = await send({ api: 'vote', voter, candidate, epoch, lastEpoch: 0, lastOffset: 0, preVote: true })
      if (response.error === ErrorCode.NONE) return { problem: null, isConfirmed: true }
      if (response.error === ErrorCode.INVALID_VOTER_KEY) return failed('another node or disk answers there')
      if (response.api !== 'vote' || response.epoch <= epoch || attempt === ATTEMPTS_MAX) {
        return failed(`the answer is ${errorName(response.error)}`)
      }
      epoch = response.epoch
    }
  } catch (error) {
    if (failureOf(error) === 'unsupportedVersion') return { problem: null, isConfirmed: false }
    return failed(failureOf(error) === 'refused' ? 'nobody listens there' : (error as Error).message)
  }
}

function failed(problem: string): ProbeResult {
  return { problem: problem.slice(0, PROBLEM_LENGTH_MAX).replace(/\p{Cc}/gu, ' '), isConfirmed: false }
}
