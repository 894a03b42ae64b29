import { ErrorCode } from '#protocol/errors.js'
import { unique } from '../../../base/lists.js'
import { hiddenTopics } from '../../../kafka-client/admin/brokers.js'
import { Survey } from '../../../kafka-client/admin/survey.js'
import { SCHEMAS_TOPIC } from '../../../kafka-client/admin/topics.js'
import type { Client } from '../../../kafka-client/client.js'
import { nullIfFailure } from '../../../kafka-client/failure.js'
import type { Report } from '../../transfer/report.js'
import type { SavedTopic } from '../../transfer/saved.js'
import { findHiddenTopics, mayDescribeCluster } from '../../transfer/source/hidden.js'
import { isSelected, matches, type TopicSelection } from '../../transfer/source/selection.js'
import type { Partitions } from './partitions.js'

/** Reports expected topics that are missing from `saved`. Returns those that the user may not read. */
export async function reportAbsentTopics(
  { client, visibleNames, forbidden, restoring }: Partitions,
  selection: TopicSelection,
  saved: readonly SavedTopic[],
  previous: readonly string[],
  report: Report,
): Promise<string[]> {
  const names = new Set(saved.map(({ name }) => name))
  const isAbsent = (name: string) => !names.has(name) && isSelected(selection, name)
  const lost = previous.filter(isAbsent)
  const named = selection.topics.filter(name => !name.includes('*') && isAbsent(name))
  const hidden = await findHidden(client, visibleNames, unique([...lost, ...named]))
  const refused = unique([...forbidden, ...hidden]).filter(isAbsent)
  for (const name of refused) {
    const hint = name === SCHEMAS_TOPIC ? ' To read the schemas from their registry, add --registry URL.' : ''
    const text = `Topic '${name}' is left out: TOPIC_AUTHORIZATION_FAILED.${hint}`
    report.problem('topic-not-copied', text, { topic: name })
  }
  const unlisted = await findHiddenTopics(
    client,
    selection.topics,
    isAbsent(SCHEMAS_TOPIC) && !refused.includes(SCHEMAS_TOPIC),
  )
  if (unlisted.length > 0 && !(await mayDescribeCluster(client))) report.add(unlisted)
  for (const name of lost.filter(one => !refused.includes(one))) report.note(`Topic '${name}' was deleted.`)
  for (const name of restoring) report.note(`Topic '${name}' is left out, because its restore has not finished.`)
  for (const pattern of selection.topics) {
    if ([...names, ...refused].some(name => matches(pattern, name))) continue
    report.problem('topic-not-copied', `No topic that can be saved matches '${pattern}'.`)
  }
  return refused
}

/** Finds the topics that the user may not describe, which a listing of all topics silently omits. */
async function findHidden(
  client: Client,
  visible: ReadonlySet<string>,
  expected: readonly string[],
): Promise<string[]> {
  const { brokers, topics } = await client.metadata(expected)
  const ids = brokers.map(({ nodeId }) => nodeId)
  const onDisks = await hiddenTopics(new Survey(client), ids, visible).catch(nullIfFailure)
  const refused = topics.filter(({ errorCode }) => errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED)
  return [...(onDisks ?? []), ...refused.map(({ name }) => name!)]
}
