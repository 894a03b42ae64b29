/**
 * Collects the evidence that this client can write and read: its permissions, a ListOffsets and a Fetch at each leader,
 * the topic configs, the quotas, and what the brokers have lately refused.
 *
 * The doctor sends no Produce. A batch that cannot be appended would count as a failed write in metrics and alerts, and
 * an empty request would prove only the permission, which Metadata tells as well.
 */

import { ErrorCode, errorName } from '#protocol/errors.js'
import { DescribeGroups } from '#protocol/messages/describe-groups.js'
import { DescribeTransactions } from '#protocol/messages/describe-transactions.js'
import { Metadata } from '#protocol/messages/metadata.js'
import { allFinished } from '../../base/concurrency.js'
import { batches, groupBy, unique } from '../../base/lists.js'
import { poll } from '../../base/retry.js'
import { findAcls } from '../../kafka-client/admin/acls.js'
import { type Client, topicOf } from '../../kafka-client/client.js'
import { nullIfFailure, shellWord } from '../../kafka-client/failure.js'
import { fetchFromLeader, LATEST, listFromLeader } from '../../kafka-client/leader-requests.js'
import { byLeader, findTopics, nameOf, type PartitionInfo, type Topic } from '../../kafka-client/partitions.js'
import { AclOperation, AclResourceType, PermissionType } from '../../metadata/acl/acl-codes.js'
import type { Millis } from '../../runtime/ports.js'
import { abridged, counted } from '../../runtime/text.js'
import { NOT_ASKED } from '../../security/acl/authorizer.js'
import { doubt, limit, type Note, refused } from './claims.js'
import { type Examined, type Finding, newError, newWarning } from './finding.js'
import { examineRefusals } from './refusals.js'
import { examineLimits, type LimitFacts } from './topic-limits.js'

export interface AccessFacts extends LimitFacts {
  /** True if the cluster has an authorizer. */
  readonly hasAcls: boolean
  readonly isAdministrator: boolean
}

export interface ExaminedAccess extends Examined {
  /** The topics for applications that the user may see. */
  readonly topics: readonly string[]
  /** True if brokers may hide topics from the user. */
  readonly mayMissTopics: boolean
}

/** How long a leader may fail, or a transaction stay open, before that counts. A change of leaders takes less time. */
const PATIENCE_MS: Millis = 1500
const PAUSE_MS: Millis = 250
const PARTITIONS_PER_REQUEST = 2000
const AT_THE_END = { isCommitted: true, waitMs: 0, partitionBytes: 1 }
/** No ACL names this topic, so only a user who may describe all topics learns that it does not exist. */
const UNUSED_TOPIC = '-ottla-doctor-any-topic'
const PRODUCER_PROPERTIES = ['acks', 'enable.idempotence', 'linger.ms', 'transactional.id', 'value.serializer']

export async function examineAccess(client: Client, facts: AccessFacts): Promise<ExaminedAccess> {
  const { hasAcls, isAdministrator, properties, reached } = facts
  // This tells the client where the brokers are.
  await client.metadata([])
  const mayMissTopics = !isAdministrator || (hasAcls && (await hidesTopics(client)))
  const request = { topics: null, allowAutoTopicCreation: false, includeTopicAuthorizedOperations: true }
  const described = (await client.toAny(Metadata, request)).topics
  const all = described.map(topicOf)
  const topics = all.filter(({ name, isInternal }) => !isInternal && !name.startsWith('__')).map(({ name }) => name)
  const operations = new Map(described.map(one => [one.name, one.topicAuthorizedOperations]))
  const deniedOf = (operation: number) => topics.filter(name => lacks(operations.get(name)!, operation))
  const denied = { write: deniedOf(AclOperation.WRITE), read: deniedOf(AclOperation.READ) }

  const notes = [...refused('write', denied.write, true), ...refused('read', denied.read, true)]
  if (topics.some(name => operations.get(name) === NOT_ASKED))
    notes.push(...doubt(['write', 'read'], 'the brokers do not tell the permissions'))
  const limits = await examineLimits(client, all, without(topics, denied.write), facts)
  const served = all.filter(({ name }) => !limits.halfRestored.includes(name))
  const parts = [
    limits,
    await examineLeaders(client, served, without(topics, denied.read), reached),
    await examineRefusals(client, reached, denied),
    ...(hasAcls ? [await examineIdentifiers(client, facts)] : []),
  ]

  const findings = parts.flatMap(part => part.findings)
  const producerProperty = PRODUCER_PROPERTIES.find(name => properties.has(name))
  if (producerProperty !== undefined && topics.length > 0 && denied.write.length === topics.length)
    findings.push(producerWithoutAcl(producerProperty, topics))
  const detail = `permissions, configs and leaders of ${counted(topics.length, 'topic')}`
  return { detail, findings, notes: [...notes, ...parts.flatMap(part => part.notes)], topics, mayMissTopics }
}

/** Asks for a topic that no ACL names, and for each name or prefix that a Deny ACL may hide. */
async function hidesTopics(client: Client): Promise<boolean> {
  const wanted = { resourceType: AclResourceType.TOPIC, permissionType: PermissionType.DENY }
  const denials = await findAcls(client, wanted).catch(nullIfFailure)
  if (denials === null) return true
  const { topics } = await client.metadata(unique([UNUSED_TOPIC, ...denials.map(({ resourceName }) => resourceName)]))
  return topics.some(({ errorCode }) => errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED)
}

function lacks(operations: number, operation: number): boolean {
  return operations !== NOT_ASKED && (operations & (1 << operation)) === 0
}

function producerWithoutAcl(property: string, topics: readonly string[]): Finding {
  return newWarning('not-authorized', {
    problem: `This client sets ${property} like a producer, but lacks the Write ACL on ${abridged(topics)}.`,
    fix: `As an administrator, run \`ottla acls create --principal USER --operation write --topic ${topics[0]}\`.`,
  })
}

interface Probed extends PartitionInfo {
  readonly errorCode: number
  /** The first offset of an open transaction, or null if the leader has none. */
  readonly heldAt: number | null
}

/** Asks each leader for the end of its partitions, and fetches there from the `readable` topics. */
async function examineLeaders(
  client: Client,
  topics: readonly Topic[],
  readable: ReadonlySet<string>,
  reached: readonly number[],
) {
  // The check of the partitions reports those without a leader that responds.
  const probe = async (partitions: readonly PartitionInfo[]) => {
    const led = byLeader(partitions.filter(({ leader }) => leader !== null && reached.includes(leader)))
    const requests = led.flatMap(some => [...batches(some, PARTITIONS_PER_REQUEST)])
    const probed = (await allFinished(requests.map(some => probeLeader(client, some, readable)))).flat()
    return probed.filter(({ errorCode, heldAt }) => errorCode !== ErrorCode.NONE || heldAt !== null)
  }
  let left = await probe(topics.flatMap(({ partitions }) => partitions))
  // A throttled connection is muted, so another request would only wait.
  const isSettled = () => left.length === 0 || left.some(one => one.errorCode === ErrorCode.THROTTLING_QUOTA_EXCEEDED)
  await poll(PATIENCE_MS, PAUSE_MS, async () => {
    if (isSettled()) return true
    const before = new Map(left.map(one => [nameOf(one), one]))
    const current = await findTopics(client, unique(left.map(({ topic }) => topic)))
    const again = await probe(current.flatMap(({ partitions }) => partitions).filter(one => before.has(nameOf(one))))
    left = again.filter(one => one.errorCode !== ErrorCode.NONE || one.heldAt === before.get(nameOf(one))!.heldAt)
    return isSettled()
  })

  const notes = [...groupBy(left, ({ errorCode }) => errorCode)].flatMap(([code, same]): Note[] => {
    const names = abridged(same.map(nameOf), 3)
    if (code === ErrorCode.NONE) return limit('read', `read_committed stops at an open transaction in ${names}`)
    if (code === ErrorCode.THROTTLING_QUOTA_EXCEEDED) return doubt(['read'], 'a quota throttles the fetches')
    return doubt(['write', 'read', 'data'], `the leader of ${names} answers with ${errorName(code)}`)
  })
  return { findings: [], notes }
}

async function probeLeader(client: Client, led: readonly PartitionInfo[], readable: ReadonlySet<string>) {
  const ends = await listFromLeader(client, led, LATEST)
  const listed = led.map((one, at) => ({ ...one, topicId: '', ...ends[at]!, heldAt: null }))
  const isFetched = (one: Probed) => one.errorCode === ErrorCode.NONE && readable.has(one.topic)
  const positions = listed.filter(isFetched).map(({ leaderEpoch: _, ...position }) => position)
  const results = positions.length === 0 ? [] : await fetchFromLeader(client, positions, AT_THE_END)
  const fetched = results.map(({ errorCode, highWatermark, lastStableOffset }, at): Probed => {
    const isHeld = lastStableOffset >= 0 && lastStableOffset < highWatermark
    return { ...positions[at]!, errorCode, heldAt: isHeld ? lastStableOffset : null }
  })
  return [...listed.filter(one => !isFetched(one)), ...fetched]
}

/**
 * Checks the permissions for the client's `group.id` and `transactional.id`. It asks all brokers, because
 * FindCoordinator would create an internal topic.
 */
async function examineIdentifiers(client: Client, { properties, reached }: AccessFacts) {
  const [group, transactionalId] = [properties.get('group.id'), properties.get('transactional.id')]
  const findings: Finding[] = []
  const notes: Note[] = []
  if (group) {
    const request = { groups: [group], includeAuthorizedOperations: true }
    const responses = await allFinished(reached.map(id => client.toBroker(id, DescribeGroups, request)))
    const results = responses.flatMap(({ groups }) => groups)
    const found = results.find(one => one.errorCode === ErrorCode.NONE && one.authorizedOperations !== NOT_ASKED)
    const isHidden = results.some(({ errorCode }) => errorCode === ErrorCode.GROUP_AUTHORIZATION_FAILED)
    if (isHidden || (found !== undefined && lacks(found.authorizedOperations, AclOperation.READ)))
      findings.push(lacksAcl('Consumers cannot join', 'read', 'group', group))
    else if (found === undefined) notes.push(...doubt(['read'], `no coordinator answers for the group ${group}`))
  } else notes.push(...limit('read', 'its ACLs for groups are not checked without a group.id'))

  if (transactionalId && reached.length > 0) {
    const request = { transactionalIds: [transactionalId] }
    const [state] = (await client.toBroker(reached[0]!, DescribeTransactions, request)).transactionStates
    if (state?.errorCode === ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED)
      findings.push(lacksAcl('Producers cannot use', 'write', 'transactional-id', transactionalId))
    else notes.push(...doubt(['write'], 'only a producer can test the Write ACL of a transactional id'))
  }
  return { findings, notes }
}

function lacksAcl(effect: string, operation: 'read' | 'write', type: string, name: string): Finding {
  return newError('not-authorized', {
    problem: `${effect} the ${type.replace('-', ' ')} '${name}', because this user may not describe or ${operation} it.`,
    fix: `As an administrator, delete any ACL that denies that, and run \`ottla acls create --principal USER --operation ${operation} --${type} ${shellWord(name)}\`.`,
  })
}

function without(all: readonly string[], some: readonly string[]): Set<string> {
  const rest = new Set(all)
  for (const name of some) rest.delete(name)
  return rest
}
