import { ErrorCode } from '#protocol/errors.js'
import { Failure } from '../../../kafka-client/failure.js'
import type { Report } from '../../transfer/report.js'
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
