/*
 * Finds out whether the source may hide topics or groups from this user.
 *
 * When a broker lists topics or groups, it silently omits those that the user may not describe. But a request for a
 * specific name fails with an authorization error, even if nothing has that name. So we probe with an unused name. A
 * user who may describe the cluster needs no probe: brokers show that user all groups, and all logs on their disks.
 */

import { ErrorCode } from '#protocol/errors.js'
import { DescribeGroups } from '#protocol/messages/describe-groups.js'
import { DescribeTransactions } from '#protocol/messages/describe-transactions.js'
import { Metadata } from '#protocol/messages/metadata.js'
import { findAcls } from '../../../kafka-client/admin/acls.js'
import { hiddenTopics } from '../../../kafka-client/admin/brokers.js'
import { Survey } from '../../../kafka-client/admin/survey.js'
import { SCHEMAS_TOPIC } from '../../../kafka-client/admin/topics.js'
import type { Client } from '../../../kafka-client/client.js'
import { Failure, isOutage, nullIfFailure } from '../../../kafka-client/failure.js'
import { AclOperation } from '../../../metadata/acl/acl-codes.js'
import type { Problem } from '../report.js'
import { isSelected, type TopicSelection } from './selection.js'

/**
 * A name that no topic or group should have, used to test the user's ACLs. It must not begin with 'ottla', because the
 * manual tells users to grant access to that prefix.
 */
const UNUSED_NAME = '0-ottla-probe'
const OPEN_BY_DEFAULT = ', if allow.everyone.if.no.acl.found is set. This user lacks Describe on the cluster to tell.'
const REMEDY = 'Allow that in the source, or add --without hidden to copy only what the user can see.'

/**
 * Reports the selected topics that ACLs hide from the user. If we cannot learn their names, it reports the topic
 * patterns that may match hidden topics.
 */
export async function findHiddenTopics(client: Client, selection: TopicSelection, needsSchemas: boolean) {
  const access = await findClusterAccess(client)
  const names = access === 'allowed' ? await findOnDisks(client).catch(nullIfFailure) : null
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
  if (wide.length > 0 && access === 'denied' && (await mayBeOpenByDefault(client))) {
    texts.push(`Topics that have an ACL may be missing${OPEN_BY_DEFAULT}`)
  }
  return texts.map(text => describe(text))
}

async function findOnDisks(client: Client): Promise<string[]> {
  const { brokers, topics } = await client.metadata(null)
  const ids = brokers.map(({ nodeId }) => nodeId)
  return hiddenTopics(new Survey(client), ids, new Set(topics.map(({ name }) => name!)))
}

/** Reports that ACLs may hide groups. `absent` are groups that once existed, and are now either deleted or hidden. */
export async function findHiddenGroups(client: Client, absent: readonly string[] = []): Promise<Problem[]> {
  const access = await findClusterAccess(client)
  if (access === 'allowed') return []
  return [...(await probeGroups(client, access)), ...(await findDeniedGroups(client, absent))]
}

/** Any broker can tell, because it checks the ACLs before it checks that it is the group's coordinator. */
async function findDeniedGroups(client: Client, ids: readonly string[]): Promise<Problem[]> {
  if (ids.length === 0) return []
  const { groups } = await client.toAny(DescribeGroups, { groups: ids })
  const denied = groups.filter(({ errorCode }) => errorCode === ErrorCode.GROUP_AUTHORIZATION_FAILED)
  return denied.map(({ groupId: group }) => {
    const text = `Group '${group}' is missing, because this user may no longer describe it.`
    return { kind: 'source-hides-groups', group, text, remedy: REMEDY }
  })
}

async function probeGroups(client: Client, access: 'denied' | 'unknown'): Promise<Problem[]> {
  const report = (text: string): Problem[] => [{ kind: 'source-hides-groups', text, remedy: REMEDY }]
  const { groups } = await client.toAny(DescribeGroups, { groups: [UNUSED_NAME] })
  if (groups[0]?.errorCode === ErrorCode.GROUP_AUTHORIZATION_FAILED) {
    return report('Consumer groups may be missing, because this user may not describe all groups.')
  }
  const isOpen = access === 'denied' && (await mayBeOpenByDefault(client))
  return isOpen ? report(`Consumer groups that have an ACL may be missing${OPEN_BY_DEFAULT}`) : []
}

/** Whether ListTransactions may omit transactions because of ACLs. False if the brokers are too old to list any. */
export async function hidesTransactions(client: Client): Promise<boolean> {
  const response = await client.toAny(DescribeTransactions, { transactionalIds: [UNUSED_NAME] }).catch(nullIfFailure)
  return response?.transactionStates[0]?.errorCode === ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED
}

/** Tests whether the user may describe the cluster. 'unknown' means no authorizer, or one that is not Kafka's. */
async function findClusterAccess(client: Client): Promise<'allowed' | 'denied' | 'unknown'> {
  try {
    await client.retrying(() => findAcls(client, { resourceName: UNUSED_NAME }))
    return 'allowed'
  } catch (error) {
    if (isOutage(error) || !(error instanceof Failure)) throw error
    return error.code === ErrorCode.CLUSTER_AUTHORIZATION_FAILED ? 'denied' : 'unknown'
  }
}

/**
 * Guesses whether the source has allow.everyone.if.no.acl.found set. With that config, the user can access any unused
 * name, although topics and groups that have ACLs may be hidden. We assume that the config is set if the user may
 * delete the topic UNUSED_NAME, because nobody needs to grant that permission to a backup or mirror user.
 */
async function mayBeOpenByDefault(client: Client): Promise<boolean> {
  const request = {
    topics: [{ name: UNUSED_NAME }],
    allowAutoTopicCreation: false,
    includeTopicAuthorizedOperations: true,
  }
  const { topics } = await client.toAny(Metadata, request)
  return ((topics[0]?.topicAuthorizedOperations ?? 0) & (1 << AclOperation.DELETE)) !== 0
}
