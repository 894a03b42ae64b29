/*
 * Finds out whether the source may hide topics or groups from this user.
 *
 * A broker silently leaves out of its lists what the user may not describe. But it refuses a request for such a name,
 * even if nothing has that name. So we ask for a name that is not in use. A user who may describe the cluster needs no
 * such probe, because the brokers show that user the names of all groups and of all logs on their disks.
 */

import { ErrorCode } from '#protocol/errors.js'
import { DescribeGroups } from '#protocol/messages/describe-groups.js'
import { findAcls } from '../../../kafka-client/admin/acls.js'
import { hiddenTopics } from '../../../kafka-client/admin/brokers.js'
import { Survey } from '../../../kafka-client/admin/survey.js'
import { SCHEMAS_TOPIC } from '../../../kafka-client/admin/topics.js'
import type { Client } from '../../../kafka-client/client.js'
import { isOutage, nullIfFailure } from '../../../kafka-client/failure.js'
import type { Problem } from '../report.js'
import { isSelected, type TopicSelection } from './selection.js'

/** It does not begin with 'ottla', because users are told to grant access to names that do. */
const UNUSED_NAME = '0-ottla-probe'
const REMEDY = 'Allow that in the source, or add --without hidden to copy only what the user can see.'

/** Reports the selected topics that the user may not describe. Without their names, it reports the patterns. */
export async function findHiddenTopics(client: Client, selection: TopicSelection, needsSchemas: boolean) {
  const names = (await mayDescribeCluster(client)) ? await findOnDisks(client).catch(nullIfFailure) : null
  const describe = (text: string, subject = {}): Problem => ({
    kind: 'source-hides-topics',
    ...subject,
    text,
    remedy: REMEDY,
  })
  if (names !== null) {
    const needed = names.filter(name => isSelected(selection, name) && (needsSchemas || name !== SCHEMAS_TOPIC))
    return needed.map(topic =>
      describe(`Topic '${topic}' is missing, because this user may not describe it.`, { topic }),
    )
  }

  const wide = selection.topics.length === 0 ? ['*'] : selection.topics.filter(pattern => pattern.includes('*'))
  const nameFor = (pattern: string) => pattern.replaceAll('*', UNUSED_NAME)
  const { topics } = await client.metadata([...wide.map(nameFor), ...(needsSchemas ? [SCHEMAS_TOPIC] : [])])
  const isRefused = (name: string) =>
    topics.some(one => one.name === name && one.errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED)
  const texts = wide
    .filter(pattern => isRefused(nameFor(pattern)))
    .map(pattern => `Topics may be missing, because this user may not describe all that match '${pattern}'.`)
  if (isRefused(SCHEMAS_TOPIC))
    texts.push(`Schemas may be missing, because this user may not describe ${SCHEMAS_TOPIC}.`)
  return texts.map(text => describe(text))
}

async function findOnDisks(client: Client): Promise<string[]> {
  const { brokers, topics } = await client.metadata(null)
  const ids = brokers.map(({ nodeId }) => nodeId)
  return hiddenTopics(new Survey(client), ids, new Set(topics.map(({ name }) => name!)))
}

export async function findHiddenGroups(client: Client): Promise<Problem[]> {
  const { groups } = await client.toAny(DescribeGroups, { groups: [UNUSED_NAME] })
  if (groups[0]?.errorCode !== ErrorCode.GROUP_AUTHORIZATION_FAILED || (await mayDescribeCluster(client))) return []
  const text = 'Consumer groups may be missing, because this user may not describe all groups.'
  return [{ kind: 'source-hides-groups', text, remedy: REMEDY }]
}

function mayDescribeCluster(client: Client): Promise<boolean> {
  const reading = client.retrying(() => findAcls(client, { resourceName: UNUSED_NAME }))
  return reading.then(
    () => true,
    error => (isOutage(error) ? Promise.reject(error) : nullIfFailure(error) !== null),
  )
}
