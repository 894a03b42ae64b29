import type { Disk } from '../disk.js'
import { logSuffix, offsetName, offsetOfName, parseFolderName } from '../file-names.js'
import { describeSize } from '../log/integrity-checkpoint/load-check.js'
import { type RecordContent, readRecord } from '../log/integrity-checkpoint/record-format.js'
import { digestBatch } from '../segment/digest.js'
import { isSegmentName } from '../set-aside/entry.js'
import { BatchScan } from './batch-scan.js'

export interface FolderDamage {
  readonly file: string
  readonly reason: string
  readonly fromOffset: number
  /** Infinity if the damage reaches the end of the log. */
  readonly toOffset: number
}

type Listed = RecordContent['segments'][number]

/**
 * Checks the segments in the folder of a log that is not open, and changes nothing. If Kafka has deleted or compacted
 * segments since the integrity record was written, the check reports those changes as damage.
 */
export async function checkFolder(
  disk: Disk,
  folder: string,
  onBytes: (bytes: number) => void,
): Promise<FolderDamage[]> {
  const record = readRecord(disk, folder)
  const name = parseFolderName(folder.split(/[/\\]/).at(-1)!)
  const isOwn = record !== null && record !== 'unusable' && record.log === `${name?.topic}-${name?.partition}`
  const listed = new Map((isOwn ? record.segments : []).map(one => [one[0], one]))
  const present = disk.list(folder).flatMap(file => (isSegmentName(file.name) ? [offsetOfName(file.name)] : []))
  const bases = [...new Set([...present, ...listed.keys()])].sort((left, right) => left - right)
  const found: FolderDamage[] = []
  for (const [index, fromOffset] of bases.entries()) {
    const range = { file: offsetName(fromOffset) + logSuffix, fromOffset, toOffset: bases[index + 1] ?? Infinity }
    found.push(...(await checkSegment(disk, `${folder}/${range.file}`, range, listed.get(fromOffset), onBytes)))
  }
  const last = bases.at(-1)
  if (last !== undefined && listed.has(last) && found.at(-1)?.toOffset !== Infinity) {
    const file = offsetName(last) + logSuffix
    found.push({ file, reason: `the segments after ${file} are missing`, fromOffset: last, toOffset: Infinity })
  }
  return found
}

async function checkSegment(
  disk: Disk,
  path: string,
  range: Omit<FolderDamage, 'reason'>,
  listed: Listed | undefined,
  onBytes: (bytes: number) => void,
): Promise<FolderDamage[]> {
  const size = Math.max(0, disk.fileSize(path))
  const file = size === 0 ? null : disk.open(path, { readOnly: true })
  const read = async (target: Buffer, position: number): Promise<void> => {
    target.fill(0, await file!.readIntoAsync(target, 0, target.length, position))
    onBytes(target.length)
  }
  const scan = new BatchScan({ ...range, name: range.file, position: 0, endPosition: size, read, epochOf: () => -1 })
  let digest = 0
  try {
    await scan.run(({ buffer, at }) => {
      digest = digestBatch(digest, buffer, at)
      return true
    })
  } finally {
    file?.close()
  }

  const found = scan.damage.map(({ fromOffset, toOffset, reason }) => ({ ...range, reason, fromOffset, toOffset }))
  if (found.length > 0 || listed === undefined) return found
  const [baseOffset, listedSize, , listedDigest] = listed
  if (size < listedSize)
    return [{ ...range, fromOffset: scan.nextOffset, reason: describeSize({ baseOffset, size }, listedSize) }]
  const isSame = size === listedSize && (listedDigest ?? digest) === digest
  return isSame ? [] : [{ ...range, reason: `${range.file} has other batches than were written` }]
}
