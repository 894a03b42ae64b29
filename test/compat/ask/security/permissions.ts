/** Every API on both listeners: for a client without permissions, and with each single permission. */
import { encodeRequest, FRAME_SIZE_BYTES } from '#protocol/frame.js'
import { DeleteTopics } from '#protocol/messages/delete-topics.js'
import { stampCrc, writeInt64 } from '#protocol/records/batch.js'
import { AclOperation, type AclResourceType } from '#src/metadata/acl/acl-codes.js'
import { SUPPORTED_OPERATIONS } from '#src/security/acl/authorizer.js'
import { encodePrincipal, userPrincipal } from '#src/security/principal.js'
import { takeEvery } from '../../../harness/selection.js'
import { allow, type Creation, deny } from '../../../support/acls.js'
import { type GuardedRequest, guardedRequests, servedAs } from '../../../support/guarded-requests.js'
import { ask, NOW, type Step, untilLed } from '../step.js'
import { setAcls, untilCoordinated } from './acls.js'

/** Topics, groups and transactional ids. ACLs apply only to names that begin with 'shown'. */
const NAMES = ['hidden', 'shown']
const TOPICS = NAMES.map(name => ({ name, topicId: `$${name}` }))
const timeoutMs = 10_000

/** Values that differ between any two clusters. */
const ignore = [
  'producerId',
  'transactionStartTimeMs',
  'logDir',
  'totalBytes',
  'usableBytes',
  'clientInstanceId',
  'subscriptionId',
]
/** The lists that Kafka takes from hash tables or shuffles, by API. */
const UNORDERED: Readonly<Record<string, string>> = {
  Produce: 'responses',
  DeleteTopics: 'responses',
  DeleteRecords: 'topics',
  DescribeTopicPartitions: 'topics',
  ListGroups: 'groups',
  AlterConfigs: 'responses',
  IncrementalAlterConfigs: 'responses',
}

/** Sets the timestamps of a one-record batch to `NOW`, so that the request matches the recording in every run. */
function atScriptTime(batch: Buffer): object {
  for (const position of [27, 35]) writeInt64(batch, position, NOW)
  stampCrc(batch, 0)
  return { hex: batch.toString('hex') }
}

/** Converts all byte arrays in a request to text, because the script is JSON. */
function withTextBytes(value: unknown, name = ''): unknown {
  if (value instanceof Uint8Array) {
    return name === 'records' ? atScriptTime(Buffer.from(value)) : Buffer.from(value).toString('base64')
  }
  if (Array.isArray(value)) return value.map(item => withTextBytes(item))
  if (typeof value !== 'object' || value === null) return value
  return Object.fromEntries(Object.entries(value).map(([name, field]) => [name, withTextBytes(field, name)]))
}

function stepsOf(guarded: GuardedRequest, more: Step, chosen: (versions: number[]) => number[]): Step[] {
  const { api, request } = guarded
  const sort = api in UNORDERED ? [UNORDERED[api]!] : []
  return servedAs(guarded).flatMap(({ kind, versions }) =>
    chosen(versions).map(version =>
      ask(api, version, withTextBytes(request) as object, { ...more, controller: kind === 'controller', ignore, sort }),
    ),
  )
}

function createTopic(name: string): Step[] {
  const topics = [{ name, numPartitions: 1, replicationFactor: 1 }]
  return [
    ask('CreateTopics', 7, { timeoutMs, topics }, { save: { [name]: '/topics/0/topicId' }, ignore: ['configs'] }),
    ...untilLed(name),
  ]
}

/** Each group has offsets of both topics, and each transaction has both topics. */
function setUp(): Step[] {
  const retry = { pointer: '/errorCode', until: 0 }
  return [
    ...untilCoordinated(),
    ...NAMES.flatMap(createTopic),
    ...NAMES.flatMap(id => [
      ask('OffsetCommit', 8, {
        groupId: id,
        topics: NAMES.map(name => ({ name, partitions: [{ partitionIndex: 0 }] })),
      }),
      ask(
        'InitProducerId',
        4,
        { transactionalId: id, transactionTimeoutMs: 900_000 },
        { retry, ignore, save: { guarded: '/producerId' } },
      ),
      ask('AddPartitionsToTxn', 3, {
        v3AndBelowTransactionalId: id,
        v3AndBelowProducerId: '$guarded',
        v3AndBelowTopics: NAMES.map(name => ({ name, partitions: [0] })),
      }),
    ]),
  ]
}

/** Each operation of a resource type alone, with all operations on the types that are checked before it. */
function singleGrants(type: AclResourceType, before: readonly AclResourceType[]): [string, Creation[]][] {
  const others = before.map(other => allow('alice', 'ALL', other, 'shown*'))
  return (Object.keys(AclOperation) as AclOperation[])
    .filter(operation => (SUPPORTED_OPERATIONS[type] & (1 << AclOperation[operation])) !== 0)
    .map(operation => [
      `${operation} on ${type}`,
      [allow('alice', operation, type, type === 'CLUSTER' ? undefined : 'shown*'), ...others],
    ])
}

function topicChangeSteps(): Step[] {
  const user = 'alice'
  const metadata = (name: string, more: Step = {}) =>
    ask('Metadata', 12, { topics: [{ name }], includeTopicAuthorizedOperations: true }, { user, ...more })
  const remove = (topic: object) => ask('DeleteTopics', 6, { timeoutMs, topics: [topic] }, { user })
  return [
    ...['own-1', 'own-2', 'own-3'].flatMap(createTopic),
    ...setAcls([
      allow(user, 'DESCRIBE', 'TOPIC', 'shown*'),
      allow(user, 'ALL', 'TOPIC', 'own*'),
      deny(user, 'DESCRIBE', 'TOPIC', 'own-3'),
    ]),
    ...['hidden-new', 'shown-new', 'shown illegal', '__consumer_offsets'].map(name => metadata(name)),
    metadata('own-new', { retry: { pointer: '/topics/0/errorCode', until: 0 } }),
    ...['hidden', 'shown', 'own-1', 'own-3'].map(name => remove({ name })),
    ...['hidden', 'shown', 'own-2', 'own-3'].map(name => remove({ name: null, topicId: `$${name}` })),
    ask('FindCoordinator', 6, { keyType: 2, coordinatorKeys: ['share'] }, { user }),
  ]
}

function fetchSessionSteps(): Step[] {
  const topics = NAMES.map(topic => ({ topic, partitions: [{ partition: 0, partitionMaxBytes: 100_000 }] }))
  const fetch = (request: object, more: Step = {}) =>
    ask('Fetch', 12, request, { user: 'alice', ignore: ['sessionId'], ...more })
  const next = (sessionEpoch: number, more: Step = {}) => fetch({ sessionId: '$session', sessionEpoch }, more)
  return [
    ...setAcls([allow('alice', 'READ', 'TOPIC', 'shown')]),
    fetch({ topics, sessionEpoch: 0 }, { save: { session: '/sessionId' } }),
    next(1),
    ...setAcls([allow('alice', 'READ', 'TOPIC', 'hidden')]),
    next(2),
    next(3, { user: 'bob', about: 'the fetch session of another user' }),
  ]
}

/** The permission is checked before the value. */
function invalidOptionSteps(): Step[] {
  const resources = [
    { resourceType: 4, resourceName: '1', configs: [{ name: 'num.io.threads', value: 'many' }] },
    { resourceType: 2, resourceName: 'missing', configs: [{ name: 'segment.ms', value: 'long' }] },
  ]
  return ['AlterConfigs', 'IncrementalAlterConfigs'].map(api => ask(api, 1, { resources }, { user: 'nobody' }))
}

/** Only a user with CLUSTER_ACTION may name another principal. That principal and its address are then checked. */
function envelopeSteps(): Step[] {
  const inner = encodeRequest(
    DeleteTopics,
    { version: 5, correlationId: 1, clientId: 'inner' },
    { topicNames: ['missing'], timeoutMs },
  )
  const envelope = (user: string, named: string, address: number[]) => {
    const request = {
      requestData: Buffer.concat(inner).subarray(FRAME_SIZE_BYTES),
      requestPrincipal: encodePrincipal(userPrincipal(named)),
      clientHostAddress: Buffer.from(address),
    }
    return ask('Envelope', 0, withTextBytes(request) as object, { user, controller: true })
  }
  const ipv6 = (...end: number[]) => [...new Array(16 - end.length).fill(0), ...end]
  const addresses = [
    [10, 0, 0, 0],
    [10, 255, 255, 255],
    [11, 0, 0, 0],
    ipv6(1),
    ipv6(2),
    ipv6(1, 7),
    ipv6(2, 7),
    ipv6(255, 255, 10, 0, 0, 1),
  ]
  const hosts = ['10.0.0.0/8', '0:0:0:0:0:0:0:1', '::2', '::100/120']
  return [
    ...setAcls([
      allow('broker', 'CLUSTER_ACTION', 'CLUSTER'),
      ...hosts.map(host => allow('bob', 'DELETE', 'TOPIC', '*', host)),
    ]),
    ...['alice', 'broker'].map(user => envelope(user, 'admin', [127, 0, 0, 1])),
    ...addresses.map(address => envelope('broker', 'bob', address)),
  ]
}

export function permissionSteps(isShort: boolean): Step[] {
  const requests = guardedRequests(TOPICS).filter(({ api }) => api !== 'ApiVersions')
  // If they were allowed, these would register a controller or list the sizes of all logs.
  const comparable = requests.filter(
    ({ api, to }) => api !== 'ControllerRegistration' && !(api === 'DescribeLogDirs' && to !== undefined),
  )
  const grants = [
    ...singleGrants('TRANSACTIONAL_ID', []),
    ...singleGrants('GROUP', ['TRANSACTIONAL_ID']),
    ...singleGrants('TOPIC', ['TRANSACTIONAL_ID', 'GROUP']),
    ...singleGrants('CLUSTER', []),
  ]
  return [
    ...setAcls([]),
    ...setUp(),
    ...requests.flatMap(each => stepsOf(each, { user: 'nobody', about: 'no permission' }, versions => versions)),
    ...takeEvery(grants, isShort ? 5 : 1).flatMap(([about, acls]) => [
      ...setAcls(acls),
      ...comparable
        .filter(
          ({ api, error }) => about.endsWith('CLUSTER') || !error.startsWith('CLUSTER') || api === 'InitProducerId',
        )
        .flatMap(each => stepsOf(each, { user: 'alice', about }, versions => versions.slice(-1))),
    ]),
    ...fetchSessionSteps(),
    ...invalidOptionSteps(),
    ...topicChangeSteps(),
    ...envelopeSteps(),
    ...setAcls([]),
  ]
}
