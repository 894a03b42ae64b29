import { ErrorCode } from '#protocol/errors.js'
import { OffsetFetch } from '#protocol/messages/offset-fetch.js'
import { Failure, nullIfFailure } from '../../../kafka-client/failure.js'
import { nameOf } from '../../../kafka-client/partitions.js'
import { Report } from '../../transfer/report.js'
import type { SavedGroup } from '../../transfer/saved.js'
import { askCoordinatorsOnce } from '../../transfer/source/groups.js'
import type { Partitions } from './partitions.js'
import { addShareProgress } from './share-progress.js'

export interface FoundGroups {
  /** The groups with their offsets. Their options are added later. */
  readonly groups: readonly SavedGroup[]
  /** Whether all coordinators have answered. */
  readonly isComplete: boolean
}

export async function readGroups(partitions: Partitions, report: Report): Promise<FoundGroups> {
  const { client } = partitions
  const groups = new Map<string, SavedGroup>()
  let isComplete = true
  try {
    await client.retrying(() => askCoordinatorsOnce(client, groups, report))
  } catch (error) {
    if (!(error instanceof Failure) || error.code === ErrorCode.NONE) throw error
    const text = `Some groups cannot be read, and have the offsets of the previous backup: ${error.message}`
    report.problem('groups-not-copied', text)
    isComplete = false
  }
  return { groups: await addShareProgress(partitions, [...groups.values()], report), isComplete }
}

/** Reads the groups again. Resolves with null if a transaction is committing offsets, or if we cannot rule that out. */
export async function readStableGroups({ client }: Partitions): Promise<SavedGroup[] | null> {
  const groups = new Map<string, SavedGroup>()
  const reading = askCoordinatorsOnce(client, groups, new Report(), await client.supports(OffsetFetch, 7))
  return reading.then(() => [...groups.values()], nullIfFailure)
}

/** Lists the offsets that a transaction may have committed in the saved topics, in a form that can be compared. */
export function listCommits(groups: readonly SavedGroup[], { logs }: Partitions): string[] {
  const saved = new Set(logs.map(({ name }) => name))
  const all = groups.flatMap(({ id, type, offsets }) => (type === 'share' ? [] : offsets.map(one => ({ id, ...one }))))
  return all.flatMap(one => (saved.has(nameOf(one)) ? JSON.stringify(one) : [])).sort()
}
