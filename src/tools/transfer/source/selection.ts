import { OFFSETS_TOPIC } from '../../../controller/internal-topics.js'
import { mirrorOfTopic } from '../../../kafka-client/admin/mirror-marks.js'
import { SCHEMAS_TOPIC } from '../../../kafka-client/admin/topics.js'

/** Topics that are never saved, because they hold the state of one cluster and would damage another. */
const STATE_TOPICS = [
  OFFSETS_TOPIC,
  '__transaction_state',
  '__share_group_state',
  '__remote_log_metadata',
  '__cluster_metadata',
]

/** The topics to include and exclude, with `*` as a wildcard. */
export interface TopicSelection {
  /** The topics to include. An empty list includes all. */
  readonly topics: readonly string[]
  readonly exclude: readonly string[]
}

/** Whether a topic is selected. `_schemas` always is, unless it is excluded by its exact name. */
export function isSelected({ topics, exclude }: TopicSelection, name: string): boolean {
  if (STATE_TOPICS.includes(name) || mirrorOfTopic(name) !== null) return false
  if (name === SCHEMAS_TOPIC) return !exclude.includes(name)
  const isMatch = (pattern: string) => matches(pattern, name)
  return (topics.length === 0 || topics.some(isMatch)) && !exclude.some(isMatch)
}

export function matches(pattern: string, name: string): boolean {
  const [first, ...rest] = pattern.split('*')
  const last = rest.pop()
  if (last === undefined) return name === pattern
  if (!name.startsWith(first!)) return false
  let from = first!.length
  for (const part of rest) {
    const at = name.indexOf(part, from)
    if (at < 0) return false
    from = at + part.length
  }
  return name.length - last.length >= from && name.endsWith(last)
}
