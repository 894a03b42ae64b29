import { DescribeLogDirs } from '#protocol/messages/describe-log-dirs.js'
import { ANSWER_TAG, type Answer, QUESTION_TAG, type QuestionFields } from '#protocol/ottla/peer-tag.js'
import type { BrokerClients } from '../peers/broker-clients.js'

export type Peers = Pick<BrokerClients, 'call'>

/**
 * Sends a question to another broker. Resolves with null if that broker cannot answer now, or does not know the tagged
 * field. Never rejects: if the request fails, it calls `onSilence`.
 */
export async function askPeer(
  peers: Peers,
  nodeId: number,
  question: QuestionFields,
  onSilence?: () => void,
): Promise<Answer | null> {
  try {
    const response = await peers.call(nodeId, DescribeLogDirs, 2, { topics: [], ...QUESTION_TAG.write(question) })
    const answer = ANSWER_TAG.read(response)
    return answer?.kind === 'unavailable' ? null : answer
  } catch {
    onSilence?.()
    return null
  }
}
