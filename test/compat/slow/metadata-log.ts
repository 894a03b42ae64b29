import { batchPositions, isControl, lastOffset, partitionLeaderEpoch } from '#protocol/records/batch.js'
import { readRecords } from '#protocol/records/reader.js'
import { decodeFrame } from '#src/metadata/record-frame.js'
import type { TestNode } from '../../harness/node.js'
import { readMetadataBytes } from '../../support/system/segment-files.js'

const FENCE = 1
const NO_LEADER_CHANGE = -2

/** What the metadata log says about a period. */
export interface Unrest {
  /** The ids of the brokers that were fenced. */
  readonly fenced: readonly number[]
  /** How many quorum leaders were elected. */
  readonly elections: number
  /** How often a partition got another leader, and how often another ISR. */
  readonly leaderChanges: number
  readonly isrChanges: number
}

/** Begins a period in the metadata log of a node whose disk is healthy. The result tells what has happened since. */
export function watchMetadataLog(node: TestNode): () => Unrest {
  const before = readMetadataBytes(node.directories[0]!)
  const last = [...batchPositions(before)].at(-1)!
  return () => {
    const log = readMetadataBytes(node.directories[0]!)
    const epochs = new Set([partitionLeaderEpoch(before, last)])
    const fenced = new Set<number>()
    let [leaderChanges, isrChanges] = [0, 0]
    for (const position of batchPositions(log)) {
      if (lastOffset(log, position) <= lastOffset(before, last)) continue
      epochs.add(partitionLeaderEpoch(log, position))
      for (const { value } of isControl(log, position) ? [] : readRecords(log, position)) {
        const { type, value: record } = decodeFrame(Buffer.from(value!))
        if (type === 'PartitionChangeRecord' && record.leader !== NO_LEADER_CHANGE) leaderChanges++
        if (type === 'PartitionChangeRecord' && record.isr !== null) isrChanges++
        if (type === 'FenceBrokerRecord') fenced.add(record.id)
        if (type === 'BrokerRegistrationChangeRecord' && record.fenced === FENCE) fenced.add(record.brokerId)
      }
    }
    return { fenced: [...fenced], elections: epochs.size - 1, leaderChanges, isrChanges }
  }
}
