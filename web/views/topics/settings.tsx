import { useMemo } from 'preact/hooks'
import type {
  Retention,
  RetentionList,
  TopicRetention,
  TopicRow,
  TopicSchema,
  TopicSchemas,
} from '#src/services/console/api/topics/types.js'
import {
  type Column,
  formatBytes,
  formatDuration,
  links,
  NONE,
  type Resource,
  Stat,
  Stats,
  url,
  useData,
  useSession,
} from '../../ui/index.js'

const POLL_MS = 15_000
const NEEDS_PERMISSION = 'Cleanup policy and retention need the permission DescribeConfigs on the topic.'
const TYPES: Readonly<Record<string, string>> = { AVRO: 'Avro', PROTOBUF: 'Protobuf', JSON: 'JSON Schema' }

/** Shows a topic's retention and schemas. They load separately, so a slow registry delays only the schemas. */
export function Settings({ topic }: { topic: string }) {
  const { hasRegistry } = useSession()
  const retention = useData<TopicRetention | null>(url('/api/topic/retention', { topic }), { pollMs: POLL_MS })
  const schemas = useData<TopicSchemas>(hasRegistry ? url('/api/topic/schemas', { topic }) : null, { pollMs: POLL_MS })
  const unknown = { value: NONE, hint: retention.data === null ? 'Needs DescribeConfigs' : problemOf(retention) }
  return (
    <Stats>
      <Stat label="Retention" {...(retention.data ? limitsOf(effectiveLimits(retention.data)) : unknown)} />
      {retention.data?.local && <Stat label="Local retention" {...limitsOf(retention.data.local)} />}
      <Stat label="Cleanup policy" {...(retention.data ? policyOf(retention.data) : unknown)} />
      {hasRegistry && <Stat label="Key schema" {...schemaOf(schemas.data?.key, schemas)} />}
      {hasRegistry && <Stat label="Value schema" {...schemaOf(schemas.data?.value, schemas)} />}
    </Stats>
  )
}

/** Returns the columns for the list of topics. They load separately and less often, so they cannot slow the list. */
export function useRetentionColumns(): { columns: Column<TopicRow>[]; gaps: string[] } {
  const { data, error } = useData<RetentionList>('/api/topics/retention', { pollMs: POLL_MS })
  const byTopic = useMemo(() => new Map(data?.topics.map(({ name, retention }) => [name, retention])), [data])
  const read =
    <T,>(from: (retention: TopicRetention) => T) =>
    ({ name }: TopicRow) => {
      const retention = byTopic.get(name)
      return retention ? from(retention) : null
    }
  const retentionText = read(retention => {
    const { ms, bytes } = effectiveLimits(retention)
    const limits = [ms !== null && formatDuration(ms), bytes !== null && `${formatBytes(bytes)} per partition`]
    return limits.filter(Boolean).join(' or ') || 'Unlimited'
  })
  const columns: Column<TopicRow>[] = [
    { title: 'Cleanup policy', isOptional: true, value: read(policyText) },
    {
      title: 'Retention',
      isOptional: true,
      value: read(retention => effectiveLimits(retention).ms ?? Number.MAX_VALUE),
      cell: row => retentionText(row) ?? NONE,
    },
  ]
  if (error !== undefined) return { columns, gaps: [`Cleanup policy and retention cannot be read. ${error.message}`] }
  const isDenied = data?.topics.some(({ retention }) => retention === null)
  return { columns, gaps: isDenied ? [NEEDS_PERMISSION] : [] }
}

/** Retention limits apply only if the cleanup policy includes `delete`. */
function effectiveLimits(retention: TopicRetention): Retention {
  return retention.isDeleted ? retention : { ms: null, bytes: null }
}

function policyText({ isCompacted, isDeleted }: TopicRetention): string {
  if (isCompacted) return isDeleted ? 'Compact, delete' : 'Compact'
  return isDeleted ? 'Delete' : 'None'
}

function problemOf({ error }: Resource<unknown>) {
  return error && <span title={error.message}>Not available</span>
}

function limitsOf({ ms, bytes }: Retention) {
  if (ms === null && bytes === null) return { value: 'Unlimited' }
  if (ms === null) return { value: formatBytes(bytes), hint: 'for each partition' }
  return { value: formatDuration(ms), hint: bytes !== null && `or ${formatBytes(bytes)} for each partition` }
}

function policyOf({ isCompacted, isDeleted }: TopicRetention) {
  if (!isCompacted) return { value: isDeleted ? 'Delete' : 'None' }
  return { value: 'Compact', hint: isDeleted ? 'and delete' : 'keeps the last value of each key' }
}

function schemaOf(schema: TopicSchema | undefined, resource: Resource<unknown>) {
  if (schema === undefined) return { value: NONE, hint: problemOf(resource) }
  if (schema === 'hidden') return { value: NONE, hint: 'You may not read the subject' }
  if (schema === 'none') return { value: 'None' }
  const { subject, type, version } = schema
  return {
    value: TYPES[type] ?? type,
    hint: <a href={links.subject(subject)}>{`${subject}, version\u00a0${version}`}</a>,
  }
}
