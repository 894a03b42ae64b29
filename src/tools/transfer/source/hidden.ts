/*
 * Finds out whether the source may hide topics or groups from this user.
 *
 * A broker silently leaves out of its lists what the user may not describe. But it refuses a request for such a name,
 * even if nothing has that name. So we ask for a name that is not in use.
 */

import { ErrorCode } from '#protocol/errors.js'
import { DescribeGroups } from '#protocol/messages/describe-groups.js'
import { findAcls } from '../../../kafka-client/admin/acls.js'
import { SCHEMAS_TOPIC } from '../../../kafka-client/admin/topics.js'
import type { Client } from '../../../kafka-client/client.js'
import { isOutage, nullIfFailure } from '../../../kafka-client/failure.js'
import type { Problem } from '../report.js'

const UNUSED_NAME = 'ottla-probe'
const REMEDY = 'Allow that in the source, or add --without hidden to copy only what the user can see.'

/** Reports the patterns for which the user may not describe every topic. An empty list stands for all topics. */
export async function findHiddenTopics(client: Client, patterns: readonly string[], needsSchemas: boolean) {
  const wide = patterns.length === 0 ? ['*'] : patterns.filter(pattern => pattern.includes('*'))
  const nameFor = (pattern: string) => pattern.replaceAll('*', UNUSED_NAME)
  const { topics } = await client.metadata([...wide.map(nameFor), ...(needsSchemas ? [SCHEMAS_TOPIC] : [])])
  const isRefused = (name: string) =>
    topics.some(one => one.name === name && one.errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED)
  const texts = wide
    .filter(pattern => isRefused(nameFor(pattern)))
    .map(pattern => `Topics may be missing, because this user may not describe all that match '${pattern}'.`)
  if (isRefused(SCHEMAS_TOPIC))
    texts.push(`Schemas may be missing, because this user may not describe ${SCHEMAS_TOPIC}.`)
  return texts.map((text): Problem => ({ kind: 'source-hides-topics', text, remedy: REMEDY }))
}

export async function findHiddenGroups(client: Client): Promise<Problem[]> {
  const { groups } = await client.toAny(DescribeGroups, { groups: [UNUSED_NAME] })
  if (groups[0]?.errorCode !== ErrorCode.GROUP_AUTHORIZATION_FAILED || (await mayDescribeCluster(client))) return []
  const text = 'Consumer groups may be missing, because this user may not describe all groups.'
  return [{ kind: 'source-hides-groups', text, remedy: REMEDY }]
}

/** Such a user gets complete lists of groups and of the logs on disk, so each refusal can be reported by name. */
export function mayDescribeCluster(client: Client): Promise<boolean> {
  const reading = client.retrying(() => findAcls(client, { resourceName: UNUSED_NAME }))
  return reading.then(
    () => true,
    error => (isOutage(error) ? Promise.reject(error) : nullIfFailure(error) !== null),
  )
}
