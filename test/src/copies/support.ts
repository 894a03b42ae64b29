import { errorName } from '#protocol/errors.js'
import { type PartitionWrite, WriteCopies } from '#protocol/ottla/write-copies.js'
import { batchPositions, lastOffset } from '#protocol/records/batch.js'
import { type CopyWriter, formatCopyWriter } from '#src/config/copy-writer.js'
import { writeTxnMarkers } from '#src/handlers/write-txn-markers.js'
import type { PartitionConfig } from '#src/replication/partition/partition-config.js'
import type { AnyHandler } from '#src/request/api-table.js'
import type { PartitionLog } from '#storage/log/log.js'
import { listBatches } from '../../support/copied-batches.js'
import { ReplicaCluster, type ReplicaClusterOptions } from '../../support/replica-cluster.js'
import type { WireClient } from '../../support/wire-client.js'

export const WRITER: CopyWriter = { kind: 'mirror', epoch: 2, nonce: 'n', name: 'east' }
const HANDLERS = [writeTxnMarkers as AnyHandler<unknown>]
export const TIMEOUT_MS = 5000
export const FAR = 2 ** 33

export function copyRequest(topicId: string, write: Partial<PartitionWrite>, writer = WRITER) {
  const nothing = { leaderEpochMin: 0, afterOffset: 0, startOffset: 0, abortsOpen: false, records: Buffer.alloc(0) }
  const writes = [{ topicId, partition: 0, ...nothing, ...write }]
  return { markers: [], copies: { writer: formatCopyWriter(writer), timeoutMs: TIMEOUT_MS, writes } }
}

/** The result of a write as `START-END`, the name of its error, or 'waits'. */
export function answerOf(client: WireClient): string {
  if (!client.hasFrame) return 'waits'
  const { errorCode, startOffset, endOffset } = client.receive(WriteCopies, 1).copies!.results[0]!
  return errorCode === 0 ? `${startOffset}-${endOffset}` : errorName(errorCode)
}

export function readLog(log: PartitionLog, offset = log.logStartOffset): Buffer {
  const bytes = log.read(offset, 1 << 30, log.logEndOffset, true)?.buffer
  if (bytes === undefined) return Buffer.alloc(0)
  return Buffer.concat([bytes, readLog(log, lastOffset(bytes, [...batchPositions(bytes)].at(-1)!) + 1)])
}

/** Three brokers on virtual time with the copy `t`, which broker 1 leads. */
export async function startCopy(config: Partial<PartitionConfig> = {}, options: ReplicaClusterOptions = {}) {
  const cluster = await ReplicaCluster.start({ handlers: HANDLERS, ...options })
  cluster.createTopic('t', [1, 2, 3], { copyWriter: WRITER, retentionMs: -1, ...config })
  await cluster.clock.advance(200)
  const send = (write: Partial<PartitionWrite> = {}, id = cluster.partition('t').leader, writer = WRITER) => {
    const client = cluster.client(id)
    client.send(WriteCopies, 1, copyRequest(cluster.topicIds.get('t')!, write, writer))
    return client
  }
  const write = async (...request: Parameters<typeof send>) => {
    const client = send(...request)
    for (let ms = 0; ms <= TIMEOUT_MS && !client.hasFrame; ms += 100) await cluster.clock.advance(100)
    return answerOf(client)
  }
  const logOf = (id: number) => cluster.replica(id, 't').log
  return { cluster, clock: cluster.clock, send, write, logOf, list: (id: number) => listBatches(readLog(logOf(id))) }
}
