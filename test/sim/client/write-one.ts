import { ErrorCode } from '#protocol/errors.js'
import { Produce } from '#protocol/messages/produce.js'
import { buildBatch } from '#protocol/records/build.js'
import { PeerError } from '#src/peers/peer.js'
import type { PartitionHistory } from '../checkers/history.js'
import type { ClusterClient } from './cluster-client.js'
import { isPassing, unexpected } from './errors.js'

/** Sends one record once, with acks=all. Returns whether it was acknowledged. */
export async function writeOne(
  client: ClusterClient,
  leader: number,
  history: PartitionHistory,
  number: number,
): Promise<boolean> {
  const writer = client.clientId
  const value = `${writer}-${number}`
  const record = { value, writer, number, isIdempotent: false, isSentOnce: true, isAcknowledged: false }
  history.willSend(record)
  const address = { host: `node${leader}`, port: 9092 }
  try {
    const answer = await client.askAt(address, Produce, 9, produceRequest(client, history, Buffer.from(value), -1))
    const { errorCode, baseOffset } = answer.responses[0]!.partitionResponses[0]!
    if (isPassing(errorCode)) return false
    if (errorCode !== ErrorCode.NONE) throw unexpected(`Produce to ${history.name}`, errorCode)
    history.acknowledged(record, baseOffset, true, 0)
    return true
  } catch (error) {
    if (!(error instanceof PeerError)) throw error
    return false
  }
}

export function produceRequest(
  client: ClusterClient,
  { topic, partition }: PartitionHistory,
  value: Buffer,
  acks: number,
) {
  const records = buildBatch({ baseOffset: 0, records: [{ timestamp: client.clock.wallTime(), key: null, value }] })
  return { acks, timeoutMs: 30_000, topicData: [{ name: topic, partitionData: [{ index: partition, records }] }] }
}
