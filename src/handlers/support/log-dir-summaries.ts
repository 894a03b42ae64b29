import {
  DIRECTORY_FAILURE_TAG,
  SET_ASIDE_KINDS,
  SET_ASIDE_TAG,
  type SetAsideSummary,
  UNCLEANABLE_TAG,
} from '#protocol/ottla/log-dir-tags.js'
import type { Tagged } from '#protocol/ottla/private-tag.js'
import type { UncleanableLog } from '#storage/directory/cleaner.js'
import type { LogDirectory } from '#storage/directory/log-directory.js'
import { hasCode } from '#storage/disk.js'

const NAMES_MAX = 5
const REASON_LENGTH_MAX = 500

export function summarizeSetAside(directories: readonly LogDirectory[]): Tagged {
  const all = directories.flatMap(one => SET_ASIDE_KINDS.map(kind => summarize(one, kind)))
  const summaries = all.filter(({ bytes }) => bytes > 0)
  return summaries.length === 0 ? {} : SET_ASIDE_TAG.write(summaries)
}

function summarize({ setAside, absolutePath }: LogDirectory, kind: SetAsideSummary['kind']): SetAsideSummary {
  const entries = setAside.entries.filter(entry => entry.kind === kind && entry.bytes > 0)
  const names = [...new Set(entries.map(({ topic, partition }) => `${topic}-${partition}`))]
  const bytes = entries.reduce((sum, entry) => sum + entry.bytes, 0)
  return { directory: absolutePath, kind, bytes, partitionCount: names.length, partitions: names.slice(0, NAMES_MAX) }
}

export function summarizeFailure({ offline }: LogDirectory): Tagged {
  if (offline === null) return {}
  const cause = offline.cause instanceof Error ? (offline.cause as NodeJS.ErrnoException) : null
  const reason = (cause ?? offline).message.slice(0, REASON_LENGTH_MAX)
  return DIRECTORY_FAILURE_TAG.write({ reason, isFull: hasCode(cause, 'ENOSPC', 'EDQUOT') })
}

export function summarizeUncleanable(logs: readonly UncleanableLog[]): Tagged {
  if (logs.length === 0) return {}
  const partitions = logs.slice(0, NAMES_MAX).map(({ log }) => `${log.topic}-${log.partition}`)
  const reason = logs[0]!.reason.slice(0, REASON_LENGTH_MAX)
  return UNCLEANABLE_TAG.write({ partitionCount: logs.length, partitions, reason })
}
