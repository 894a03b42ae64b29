import { ErrorCode } from '#protocol/errors.js'
import { Fetch, type FetchRequest, type FetchResponse } from '#protocol/messages/fetch.js'
import { ShareFetch } from '#protocol/messages/share-fetch.js'
import { baseOffset, batchPositions, lastOffset } from '#protocol/records/batch.js'
import type { ResponseOf } from '#protocol/schema.js'
import { Violation } from '../checkers/history.js'
import type { World } from '../world.js'

/**
 * What a consumer with `check.crcs` does, if it also checks that offsets follow each other. Returns false if it drops
 * the response and fetches again. That is allowed only for a replica of which a fault has damaged a segment, because
 * consumers may get damaged bytes until the damage is found.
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
      const intact = world.logs.scars.intactPart(bytes)
      return (
        intact.length === bytes.length &&
        endOfRun(intact, acquiredRecords[0]!.firstOffset) > acquiredRecords.at(-1)!.lastOffset
      )
    }),
  )
}

/** The simulated consumers fetch one partition at a time, and none that is compacted. */
function isUsableFetch(world: World, nodeId: number, { topics }: FetchRequest, { responses }: FetchResponse): boolean {
  const data = responses[0]?.partitions[0]
  if (data === undefined || !topics[0]!.topic) return true
  const { partition, fetchOffset } = topics[0]!.partitions[0]!
  const name = `${topics[0]!.topic}-${partition}`
  const isScarred = world.damage.isScarred(nodeId, name)
  if (data.errorCode === ErrorCode.CORRUPT_MESSAGE) return !isScarred
  const bytes = Buffer.from(data.records ?? [])
  if (bytes.length === 0) return true

  const intact = isScarred ? world.logs.scars.intactPart(bytes) : bytes
  const last = [...batchPositions(intact)].at(-1)
  const end = endOfRun(intact, fetchOffset)
  const hasGap = last === undefined || end !== lastOffset(intact, last) + 1 || end === fetchOffset
  if (hasGap && !isScarred) {
    throw new Violation(`no record is skipped: node ${nodeId} leaves out offset ${end} of ${name}`)
  }
  Object.assign(data, { records: intact })
  return !hasGap
}

/** The end of the batches that follow each other without a gap from `offset` on. */
function endOfRun(bytes: Buffer, offset: number): number {
  let end = offset
  for (const at of batchPositions(bytes)) {
    if (baseOffset(bytes, at) > end) break
    end = Math.max(end, lastOffset(bytes, at) + 1)
  }
  return end
}
