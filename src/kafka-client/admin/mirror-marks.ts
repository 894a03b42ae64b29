/**
 * A mirror keeps its state in the topic `__ottla_mirror.NAME` of its target cluster. Every second it also commits a
 * summary, its "mark", as the metadata of one offset of the group `ottla-mirror.NAME`. So metrics, the doctor and the
 * console know the mirror without reading that topic. A promotion deletes the group.
 */
import { MIRROR_GROUP_PREFIX, MIRROR_TOPIC_PREFIX } from '../../config/copy-writer.js'
import { isCount } from './backup-groups.js'

/** The longest text in a mark. The mark must fit into the 4096 characters of offset metadata. */
const TEXT_LENGTH_MAX = 300

/** A mirror that has been silent for this long counts as not running. */
export const MIRROR_SILENCE_MS = 15_000

/** Times are in ms since 1970, by the clock of the mirror. */
export interface MirrorMark {
  /** When the mirror wrote this mark. */
  readonly reportedMs: number
  /** The bootstrap addresses of the source. */
  readonly source: string
  /** The target has all that the source had at this time. During the first copy, it is when that copy began. */
  readonly currentMs: number
  readonly isFirstCopy: boolean
  /** Set while the source does not respond. The source may then have more records than `lagRecords` says. */
  readonly isSourceUnreachable?: true
  /** The number of offsets that the source had at the last contact, and the target lacks. */
  readonly lagRecords: number
  readonly partitions: number
  /** The number of partitions that are no longer copied, because their source has diverged or is deleted. */
  readonly stoppedPartitions: number
  /** The number of problems that `ottla mirror status` lists, and the first of them. */
  readonly problems: number
  readonly firstProblem: string | null
}

export function mirrorGroupOf(name: string): string {
  return MIRROR_GROUP_PREFIX + name
}

export function mirrorTopicOf(name: string): string {
  return MIRROR_TOPIC_PREFIX + name
}

/** The name of the mirror that commits to this group, or null if it is not the group of a mirror. */
export function mirrorOfGroup(group: string): string | null {
  return group.startsWith(MIRROR_GROUP_PREFIX) ? group.slice(MIRROR_GROUP_PREFIX.length) : null
}

/** The name of the mirror whose state is in this topic, or null if it is another topic. */
export function mirrorOfTopic(topic: string): string | null {
  return topic.startsWith(MIRROR_TOPIC_PREFIX) ? topic.slice(MIRROR_TOPIC_PREFIX.length) : null
}

export function encodeMirrorMark(mark: MirrorMark): string {
  const firstProblem = mark.firstProblem?.slice(0, TEXT_LENGTH_MAX) ?? null
  return JSON.stringify({ ...mark, source: mark.source.slice(0, TEXT_LENGTH_MAX), firstProblem })
}

/** Parses the metadata of a committed offset. Returns null if it is not the mark of a mirror. */
export function decodeMirrorMark(metadata: string | null): MirrorMark | null {
  try {
    const found = JSON.parse(metadata ?? '')
    const { reportedMs, currentMs, lagRecords, partitions, stoppedPartitions, problems, source } = found
    const counts = { reportedMs, currentMs, lagRecords, partitions, stoppedPartitions, problems }
    if (!Object.values(counts).every(isCount) || typeof source !== 'string') return null
    const firstProblem = typeof found.firstProblem === 'string' ? found.firstProblem : null
    const mark = { ...counts, source, isFirstCopy: found.isFirstCopy === true, firstProblem }
    return found.isSourceUnreachable === true ? { ...mark, isSourceUnreachable: true } : mark
  } catch {
    return null
  }
}
