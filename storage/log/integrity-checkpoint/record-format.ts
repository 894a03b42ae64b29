/* The file `integrity-checkpoint` has two lines: a JSON object, and its CRC-32C in hexadecimal digits. */

import { checksumText } from '../../checkpoints/seal.js'
import { type Disk, readIfPresent } from '../../disk.js'

export const integrityName = 'integrity-checkpoint'

const VERSION = 1

export type ListedSegment = [baseOffset: number, size: number, maxTimestamp: number | null, digest: number | null]
export type ListedSnapshot = [offset: number, checksum: number]

export interface RecordContent {
  readonly lineage: string
  /**
   * The log's name, `topic-partition`. We use it to detect an integrity record that was copied from another log.
   * Trusting such a record would make us report segments as lost, or delete them.
   */
  readonly log: string
  readonly firstOffset: number
  readonly deletedBelow: number
  readonly purgedBelow: number
  readonly compactedBelow: number
  readonly gapsBelow: number
  readonly thinnedBelow?: number
  readonly evictedBelow?: number
  readonly doubtedStart: number
  readonly hasDeletedKeys?: boolean
  /**
   * Whether the log has a `txnindex-checkpoint` file. This flag lets us notice that the transaction indexes are lost,
   * even if that file has disappeared with them.
   */
  readonly hasAborted?: boolean
  /** Whether the `leader-epoch-checkpoint` of a tiered log must have a seal. */
  readonly hasEpochSeal?: boolean
  /** The closed segments that are synced, ascending. */
  readonly segments: readonly ListedSegment[]
  /** The producer snapshots at which segments begin, up to the synced end of the log. */
  readonly snapshots?: readonly ListedSnapshot[]
  /** While segments are replaced, the folder must have either those in `before`, or the one in `after`. */
  readonly swap?: { readonly before: readonly ListedSegment[]; readonly after: ListedSegment }
  /** The segments whose repair is not complete. Versions before 0.23.0 write no `areAbortsKnown`. */
  readonly damaged: readonly [baseOffset: number, isOutdated: boolean, reason: string, areAbortsKnown?: boolean][]
}

export function formatRecord(content: RecordContent): Buffer {
  const json = JSON.stringify({ version: VERSION, ...content })
  return Buffer.from(`${json}\n${checksumText(Buffer.from(json))}\n`)
}

/**
 * Reads a log's `integrity-checkpoint` file. Returns null if the file is missing, and 'unusable' if it is damaged or
 * has a newer format.
 */
export function readRecord(disk: Disk, folder: string): RecordContent | 'unusable' | null {
  const bytes = readIfPresent(disk, `${folder}/${integrityName}`)
  if (bytes === null) return null
  const [json, checksum] = bytes.toString().split('\n')
  if (checksum !== checksumText(Buffer.from(json!)) || !json!.startsWith(`{"version":${VERSION},`)) return 'unusable'
  const { version: _, ...content } = JSON.parse(json!)
  return content
}
