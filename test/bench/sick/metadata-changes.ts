/** Counts failovers in the files of the metadata log. Polling Metadata would miss a change that is soon undone. */

import { batchPositions, isControl, maxTimestamp, partitionLeaderEpoch } from '#protocol/records/batch.js'
import { decodeMetadataRecords } from '#src/metadata/snapshot-file.js'
import { NO_LEADER_CHANGE } from '#src/metadata/state/partition-state.js'
import { readMetadataBytes } from '../../support/system/segment-files.js'

/** The cluster-wide config in which Ottla's controller stores a demotion. */
const DEMOTION_CONFIG = 'sick.broker.state'

export interface MetadataChanges {
  readonly leaders: number
  readonly isrs: number
  /** Elections of an active controller, even if the same node has won again. */
  readonly controllers: number
  readonly fencings: number
  readonly demotions: number
  /** A line for each batch with changes. */
  readonly timeline: readonly { readonly at: number; readonly what: string }[]
}

function lastEpoch(log: Buffer): number {
  return partitionLeaderEpoch(log, [...batchPositions(log)].at(-1)!)
}

/** Counts the changes since a time, in the most recent log of these metadata directories. */
export function countChanges(directories: readonly string[], since: number): MetadataChanges {
  const log = directories.map(readMetadataBytes).sort((a, b) => lastEpoch(b) - lastEpoch(a) || b.length - a.length)[0]!
  const changes = {
    leaders: 0,
    isrs: 0,
    controllers: 0,
    fencings: 0,
    demotions: 0,
    timeline: [] as { at: number; what: string }[],
  }
  let epoch = -1
  let demotedId: string | undefined
  for (const position of batchPositions(log)) {
    const at = maxTimestamp(log, position)
    const isElection = partitionLeaderEpoch(log, position) !== epoch
    epoch = partitionLeaderEpoch(log, position)
    if (at < since) continue

    const events = new Map<string, number>()
    const note = (event: string) => events.set(event, (events.get(event) ?? 0) + 1)
    if (isElection) {
      changes.controllers++
      note(`controller epoch ${epoch}`)
    }
    for (const { type, value } of isControl(log, position) ? [] : decodeMetadataRecords(log, position)) {
      if (type === 'BrokerRegistrationChangeRecord' && value.fenced !== 0) {
        if (value.fenced > 0) changes.fencings++
        note(`${value.fenced > 0 ? 'fence' : 'unfence'} ${value.brokerId}`)
      }
      if (type === 'ConfigRecord' && value.name === DEMOTION_CONFIG) {
        const brokerId = value.value?.match(/"brokerId":(\d+)/)?.[1]
        if (brokerId !== undefined && brokerId !== demotedId) changes.demotions++
        demotedId = brokerId
        note(brokerId === undefined ? 'readmit' : `demote ${value.value}`)
      }
      if (type === 'PartitionChangeRecord' && value.leader !== NO_LEADER_CHANGE) {
        changes.leaders++
        note(`leader ${value.leader}`)
      }
      if (type === 'PartitionChangeRecord' && value.isr !== null) {
        changes.isrs++
        note(`ISR [${value.isr.toSorted()}]`)
      }
    }
    const what = [...events].map(([event, count]) => (count > 1 ? `${event} x${count}` : event)).join(', ')
    if (what !== '') changes.timeline.push({ at, what })
  }
  return changes
}
