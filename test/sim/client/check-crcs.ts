import { ErrorCode } from '#protocol/errors.js'
import { Fetch, type FetchRequest, type FetchResponse } from '#protocol/messages/fetch.js'
import { ShareFetch } from '#protocol/messages/share-fetch.js'
import { baseOffset, batchPositions, lastOffset } from '#protocol/records/batch.js'
import type { ResponseOf } from '#protocol/schema.js'
import { Violation } from '../checkers/history.js'
import type { World } from '../world.js'

/**
 * Validates a fetch response like a consumer with `check.crcs`, and also checks that its offsets have no gaps. Returns
 * false if the consumer must drop the response and fetch again.
 *
 * Only a replica with a damaged segment may send a bad response, because a broker serves damaged bytes until it detects
 * the damage.
 */
export function isUsable(world: World, host: string, apiKey: number, request: unknown, response: unknown): boolean {
  const nodeId = world.nodes.find(({ hostName }) => hostName === host)?.id ?? -1
  if (apiKey === Fetch.key) return isUsableFetch(world, nodeId, request as FetchRequest, response as FetchResponse)
  if (apiKey !== ShareFetch.key) return true
  return (response as ResponseOf<typeof ShareFetch>).responses.every(({ topicId, partitions }) =>
    partitions.every(({ partitionIndex, errorCode, records, acquiredRecords }) => {
      const name = `${world.truth.image.topics.byId(topicId)?.name}-${partitionIndex}`
      if (!world.damage.isScarred(nodeId, name)) return true
      if (acquiredRecords.length === 0) return errorCode !== ErrorCode.CORRUPT_MESSAGE
      const bytes = Buffer.from(records ?? [])
      const intact = world.logs.scars.intactPart(name, bytes)
      return (
        intact.length === bytes.length &&
        endOfRun(intact, acquiredRecords[0]!.firstOffset) > acquiredRecords.at(-1)!.lastOffset
      )
    }),
  )
}

/**
 * Validates a Fetch response. It assumes that the simulated consumers fetch one partition at a time, and never a
 * compacted one.
 */
function isUsableFetch(world: World, nodeId: number, { topics }: FetchRequest, { responses }: FetchResponse): boolean {
  const data = responses[0]?.partitions[0]
  if (data === undefined || !topics[0]!.topic) return true
  const { partition, fetchOffset } = topics[0]!.partitions[0]!
  const name = `${topics[0]!.topic}-${partition}`
  const isScarred = world.damage.isScarred(nodeId, name)
  if (data.errorCode === ErrorCode.CORRUPT_MESSAGE) return !isScarred
  const bytes = Buffer.from(data.records ?? [])
  if (bytes.length === 0) return true

  const intact = isScarred ? world.logs.scars.intactPart(name, bytes) : bytes
  const last = [...batchPositions(intact)].at(-1)
  const end = endOfRun(intact, fetchOffset)
  const hasGap = last === undefined || end !== lastOffset(intact, last) + 1 || end === fetchOffset
  if (hasGap && !isScarred) {
    throw new Violation(`no record is skipped: node ${nodeId} leaves out offset ${end} of ${name}`)
  }
  Object.assign(data, { records: intact })
  return !hasGap
}

/** Returns the end offset of the batches that follow each other without a gap, starting at `offset`. */
function endOfRun(bytes: Buffer, offset: number): number {
  let end = offset
  for (const at of batchPositions(bytes)) {
    if (baseOffset(bytes, at) > end) break
    end = Math.max(end, lastOffset(bytes, at) + 1)
  }
  return end
}
