import type { JudgedTransaction } from '../../../kafka-client/admin/hanging-transactions.js'
import type { FoundTransaction } from '../../../kafka-client/admin/transactions.js'
import { nameOf } from '../../../kafka-client/partitions.js'
import { wallTime } from '../../../runtime/node/real-time.js'
import { durationText, instantText, table } from '../table.js'

/** Adds `openMs`, the transaction's age. It is only accurate if this machine's clock matches the coordinator's. */
export function withAge(transaction: FoundTransaction) {
  const { startedAt } = transaction
  return { ...transaction, openMs: startedAt === null ? null : Math.max(wallTime() - startedAt, 0) }
}

export function transactionLines(transaction: ReturnType<typeof withAge>): string[] {
  const { transactionalId, state, openMs, timeoutMs, producerId, producerEpoch, coordinator, partitions } = transaction
  return [
    `Transactional id ${transactionalId}: ${state}${openMs === null ? '' : `, open for ${durationText(openMs)}`}`,
    `  producer ${producerId}, epoch ${producerEpoch}, timeout ${durationText(timeoutMs)}, coordinator ${coordinator}`,
    ...(partitions.length === 0 ? [] : [`  partitions: ${partitions.map(nameOf).join(', ')}`]),
  ]
}

export function hangingRow(hanging: JudgedTransaction) {
  const { topic, partition, startOffset, producerId, producerEpoch, lastTimestamp, known } = hanging
  const transactionalId = known?.transactionalId ?? null
  return { topic, partition, startOffset, producerId, producerEpoch, lastTimestamp, transactionalId }
}

export function hangingLines(rows: readonly ReturnType<typeof hangingRow>[]): string[] {
  return table(rows, {
    TOPIC: 'topic',
    PARTITION: 'partition',
    START: 'startOffset',
    PRODUCER: 'producerId',
    EPOCH: 'producerEpoch',
    'LAST RECORD': row => instantText(row.lastTimestamp),
    ID: 'transactionalId',
  })
}
