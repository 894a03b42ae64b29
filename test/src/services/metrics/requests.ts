/** Requests that change metrics. */

import { FindCoordinator } from '#protocol/messages/find-coordinator.js'
import { OffsetCommit } from '#protocol/messages/offset-commit.js'
import { Produce } from '#protocol/messages/produce.js'
import { buildBatch } from '#protocol/records/build.js'
import { askAddress } from '../../../support/cluster-client.js'
import { until } from '../../../support/wait.js'

export function batchOf(count: number, valueBytes = 10): Buffer {
  const record = { timestamp: Date.now(), key: null, value: Buffer.alloc(valueBytes) }
  return buildBatch({ records: new Array(count).fill(record) })
}

/** Writes to partition 0. Returns the error code. */
export async function produce(address: string, name: string, records: Buffer): Promise<number> {
  const request = { acks: -1, timeoutMs: 60_000, topicData: [{ name, partitionData: [{ index: 0, records }] }] }
  return (await askAddress(address, Produce, request, 9)).responses[0]!.partitionResponses[0]!.errorCode
}

/** Commits an offset for each partition from 0 on. Returns the id of the coordinator. */
export async function commit(
  address: string,
  groupId: string,
  name: string,
  offsets: readonly number[],
  committedMetadata = '',
): Promise<number> {
  const partitions = offsets.map((committedOffset, partitionIndex) => ({
    partitionIndex,
    committedOffset,
    committedMetadata,
  }))
  const attempt = async () => {
    const { errorCode, host, port, nodeId } = await askAddress(address, FindCoordinator, { key: groupId }, 3)
    if (errorCode !== 0) return { errorCode, nodeId }
    const request = { groupId, memberId: '', topics: [{ name, partitions }] }
    const { topics } = await askAddress(`${host}:${port}`, OffsetCommit, request, 8)
    return { errorCode: topics[0]!.partitions[0]!.errorCode, nodeId }
  }
  return (await until(attempt, ({ errorCode }) => errorCode === 0)).nodeId
}
