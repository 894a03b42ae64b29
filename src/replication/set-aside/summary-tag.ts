/**
 * What a node has set aside, in DescribeLogDirs, for `ottla doctor`. It is sent with the health of the directories (see
 * health-tag.ts), as JSON in a tagged field of the whole response, because it covers the metadata directory too.
 */
import type { UnknownTaggedField } from '#protocol/schema.js'
import type { LogDirectory } from '#storage/directory/log-directory.js'

/** The entries of one kind in one directory. */
export interface SetAsideSummary {
  readonly directory: string
  readonly kind: 'loss' | 'stray'
  readonly bytes: number
  readonly partitionCount: number
  /** The names of the first few partitions. */
  readonly partitions: readonly string[]
}

interface Tagged {
  readonly unknownTaggedFields?: UnknownTaggedField[]
}

const TAG = 30_010
const NAMES_MAX = 5
const KINDS = ['loss', 'stray'] as const

export function summaryFields(directories: readonly LogDirectory[]): Tagged {
  const summaries = directories.flatMap(one => KINDS.map(kind => summarize(one, kind))).filter(({ bytes }) => bytes > 0)
  if (summaries.length === 0) return {}
  return { unknownTaggedFields: [{ tag: TAG, data: Buffer.from(JSON.stringify(summaries)) }] }
}

function summarize({ setAside, absolutePath }: LogDirectory, kind: SetAsideSummary['kind']): SetAsideSummary {
  const entries = setAside.entries.filter(entry => entry.kind === kind && entry.bytes > 0)
  const names = [...new Set(entries.map(({ topic, partition }) => `${topic}-${partition}`))]
  const bytes = entries.reduce((sum, entry) => sum + entry.bytes, 0)
  return { directory: absolutePath, kind, bytes, partitionCount: names.length, partitions: names.slice(0, NAMES_MAX) }
}

/** Empty if the broker has nothing, or does not tell it in a known form. */
export function readSummaries(response: Tagged): SetAsideSummary[] {
  const data = response.unknownTaggedFields?.find(({ tag }) => tag === TAG)?.data
  if (data === undefined) return []
  try {
    return (JSON.parse(Buffer.from(data).toString()) as SetAsideSummary[]).filter(
      ({ kind, directory, partitions }) =>
        KINDS.includes(kind) && typeof directory === 'string' && Array.isArray(partitions),
    )
  } catch {
    return []
  }
}
