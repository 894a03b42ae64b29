import { ErrorCode } from '#protocol/errors.js'
import { unique } from '../../../base/lists.js'
import { SCHEMAS_TOPIC } from '../../../kafka-client/admin/topics.js'
import type { Report } from '../../transfer/report.js'
import type { SavedTopic } from '../../transfer/saved.js'
import { findHiddenTopics } from '../../transfer/source/hidden.js'
import { isSelected, matches, type TopicSelection } from '../../transfer/source/selection.js'
import type { Partitions } from './partitions.js'

/** Reports expected topics that are missing from `saved`. Returns those that the user may not read. */
export async function reportAbsentTopics(
  { client, forbidden, restoring }: Partitions,
  selection: TopicSelection,
  saved: readonly SavedTopic[],
  previous: readonly string[],
  report: Report,
): Promise<string[]> {
  const names = new Set(saved.map(({ name }) => name))
  const isAbsent = (name: string) => !names.has(name) && isSelected(selection, name)
  const lost = previous.filter(isAbsent)
  const named = selection.topics.filter(name => !name.includes('*') && isAbsent(name))
  const { topics } = await client.metadata(unique([...lost, ...named]))
  const denied = topics.flatMap(({ name, errorCode }) =>
    errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED ? name! : [],
  )
  const known = [...forbidden, ...denied]
  const hidden = await findHiddenTopics(client, selection, isAbsent(SCHEMAS_TOPIC) && !known.includes(SCHEMAS_TOPIC))
  const refused = unique([...known, ...hidden.flatMap(({ topic }) => topic ?? [])]).filter(isAbsent)
  for (const name of refused) {
    const hint = name === SCHEMAS_TOPIC ? ' To read the schemas from their registry, add --registry URL.' : ''
    const text = `Topic '${name}' is left out: TOPIC_AUTHORIZATION_FAILED.${hint}`
    report.problem('topic-not-copied', text, { topic: name })
  }
  report.add(hidden.filter(({ topic }) => topic === undefined))
  for (const name of lost.filter(one => !refused.includes(one))) report.note(`Topic '${name}' was deleted.`)
  for (const name of restoring) report.note(`Topic '${name}' is left out, because its restore has not finished.`)
  for (const pattern of selection.topics) {
    if ([...names, ...refused].some(name => matches(pattern, name))) continue
    report.problem('topic-not-copied', `No topic that can be saved matches '${pattern}'.`)
  }
  return refused
}
