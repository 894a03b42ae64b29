/**
 * The APIs that make administrative changes, and how to describe each change. Only the fields that are named here reach
 * the audit log. Error messages never do, because they may quote a secret value.
 */

import { ErrorCode } from '#protocol/errors.js'
import { AddRaftVoter } from '#protocol/messages/add-raft-voter.js'
import { AlterClientQuotas } from '#protocol/messages/alter-client-quotas.js'
import { AlterConfigs } from '#protocol/messages/alter-configs.js'
import { AlterPartitionReassignments } from '#protocol/messages/alter-partition-reassignments.js'
import { AlterReplicaLogDirs } from '#protocol/messages/alter-replica-log-dirs.js'
import { AlterShareGroupOffsets } from '#protocol/messages/alter-share-group-offsets.js'
import { AlterUserScramCredentials } from '#protocol/messages/alter-user-scram-credentials.js'
import { CreateAcls, type CreateAclsRequest } from '#protocol/messages/create-acls.js'
import { CreateDelegationToken } from '#protocol/messages/create-delegation-token.js'
import { CreatePartitions } from '#protocol/messages/create-partitions.js'
import { CreateTopics } from '#protocol/messages/create-topics.js'
import { DeleteAcls } from '#protocol/messages/delete-acls.js'
import { DeleteGroups } from '#protocol/messages/delete-groups.js'
import { DeleteRecords } from '#protocol/messages/delete-records.js'
import { DeleteShareGroupOffsets } from '#protocol/messages/delete-share-group-offsets.js'
import { DeleteTopics } from '#protocol/messages/delete-topics.js'
import { ElectLeaders } from '#protocol/messages/elect-leaders.js'
import { ExpireDelegationToken } from '#protocol/messages/expire-delegation-token.js'
import { IncrementalAlterConfigs } from '#protocol/messages/incremental-alter-configs.js'
import { InitProducerId } from '#protocol/messages/init-producer-id.js'
import { LeaveGroup } from '#protocol/messages/leave-group.js'
import { OffsetCommit } from '#protocol/messages/offset-commit.js'
import { OffsetDelete } from '#protocol/messages/offset-delete.js'
import { RemoveRaftVoter } from '#protocol/messages/remove-raft-voter.js'
import { RenewDelegationToken } from '#protocol/messages/renew-delegation-token.js'
import { UnregisterBroker } from '#protocol/messages/unregister-broker.js'
import { UnregisterController } from '#protocol/messages/unregister-controller.js'
import { UpdateFeatures } from '#protocol/messages/update-features.js'
import { WriteTxnMarkers } from '#protocol/messages/write-txn-markers.js'
import { type Api, type Fields, type RequestOf, type ResponseOf, ZERO_UUID } from '#protocol/schema.js'
import { entryOf, groupBy, unique } from '../../base/lists.js'
import {
  AclOperation,
  AclResourceType,
  ANY,
  MATCH,
  nameOfCode,
  PatternType,
  PermissionType,
} from '../../metadata/acl/acl-codes.js'
import { type MetadataImage, ResourceType } from '../../metadata/image.js'
import { SCRAM_MECHANISMS } from '../../metadata/scram-keys.js'
import { OWN_PROCESS, type RequestContext } from '../request-context.js'
import { configText, resourceText } from './config-changes.js'

export interface Change {
  readonly object: string
  readonly details?: readonly string[]
  /** Undefined if the response has no result for this object. */
  readonly errorCode: number | undefined
}

/** What the node knows about a request, besides its body. */
export interface AuditScene {
  readonly context: RequestContext
  readonly image: MetadataImage
  /**
   * The id of the delegation token that the request refers to, or null. The request has only the token's HMAC, which is
   * secret and must not be logged.
   */
  readonly tokenId: string | null
  /** Whether the sender has the permissions of a broker. */
  mayActAsBroker(): boolean
}

export interface AuditedApi<Request, Response> {
  /** Whether a request is administrative, for an API that ordinary clients use too. By default, every request is. */
  isAdministrative?(request: Request, scene: AuditScene): boolean
  changes(request: Request, response: Response, scene: AuditScene): readonly Change[]
}

type Row = readonly [key: number, AuditedApi<never, never>]

function row<Q extends Fields, R extends Fields>(
  api: Api<Q, R>,
  changes: AuditedApi<RequestOf<Api<Q, R>>, ResponseOf<Api<Q, R>>>['changes'],
  isAdministrative?: AuditedApi<RequestOf<Api<Q, R>>, never>['isAdministrative'],
): Row {
  return [api.key, { changes, ...(isAdministrative && { isAdministrative }) }]
}

/** The client ids of the transaction coordinators of Ottla and Kafka. */
const COORDINATOR_CLIENT = /^(markers-\d+|broker-\d+-txn-marker-sender)$/
/** The default client ids of `ottla` and of Java's Admin client. */
const ADMIN_CLIENT = /^(ottla|ottla-console|adminclient-\d+)$/
/** The reason that Java's Admin client gives by default when it removes a member. */
const REMOVED_BY_ADMIN = 'member was removed by an admin'

/** Builds the table of audited APIs, by API key. */
export function auditedApis(): ReadonlyMap<number, AuditedApi<never, never>> {
  return new Map(
    [topicRows, partitionRows, configRows, aclRows, userRows, clusterRows, groupRows, transactionRows].flatMap(rows =>
      rows(),
    ),
  )
}

function topicRows(): Row[] {
  return [
    row(CreateTopics, ({ topics }, response) => {
      const results = byKey(response.topics, ({ name }) => name)
      return topics.map(({ name, numPartitions, replicationFactor, assignments, configs }) => {
        const result = results.get(name)
        // Prefer the counts in the response. The request lacks them if it uses the defaults or explicit assignments.
        const made = result?.errorCode === ErrorCode.NONE ? result : null
        const counts = {
          partitions: Math.max(made?.numPartitions ?? -1, assignments.length || numPartitions),
          replicationFactor: Math.max(made?.replicationFactor ?? -1, replicationFactor),
        }
        const details = [...pairs(counts), ...configs.map(config => configText(ResourceType.TOPIC, config))]
        return { object: `topic ${name}`, details, errorCode: result?.errorCode }
      })
    }),
    row(DeleteTopics, (_, { responses }, { image }) =>
      responses.map(({ name, topicId, errorCode }) => ({
        object: `topic ${topicName(image, name, topicId)}`,
        errorCode,
      })),
    ),
    row(CreatePartitions, ({ topics }, response) => {
      const results = byKey(response.results, ({ name }) => name)
      return topics.map(({ name, count }) => ({
        object: `topic ${name}`,
        details: pairs({ partitions: count }),
        errorCode: results.get(name)?.errorCode,
      }))
    }),
  ]
}

function partitionRows(): Row[] {
  return [
    row(DeleteRecords, ({ topics }, response) => {
      const codeOf = partitionCodes(response.topics, ({ name }) => name)
      return topics.flatMap(({ name, partitions }) =>
        byResult(`topic ${name}`, partitions, ({ partitionIndex, offset }) => [
          `partition ${partitionIndex} before ${offset === -1 ? 'the high watermark' : `offset ${offset}`}`,
          codeOf(name, partitionIndex),
        ]),
      )
    }),
    row(AlterPartitionReassignments, ({ topics }, response) => {
      const codeOf = partitionCodes(response.responses, ({ name }) => name)
      return topics.flatMap(({ name, partitions }) =>
        byResult(`topic ${name}`, partitions, ({ partitionIndex, replicas }) => [
          `partition ${partitionIndex} ${replicas === null ? 'cancel' : `to brokers ${replicas}`}`,
          codeOf(name, partitionIndex),
        ]),
      )
    }),
    row(AlterReplicaLogDirs, ({ dirs }, response) => {
      const codeOf = partitionCodes(response.results, ({ topicName }) => topicName)
      return dirs.flatMap(({ path, topics }) =>
        topics.flatMap(({ name, partitions }) =>
          byResult(`topic ${name}`, partitions, index => [`partition ${index} to ${path}`, codeOf(name, index)]),
        ),
      )
    }),
    row(ElectLeaders, ({ electionType }, { replicaElectionResults: results, errorCode }) => {
      const type = electionType === 1 ? 'unclean' : 'preferred'
      if (errorCode && results.length === 0) return [{ object: 'cluster', details: [type], errorCode }]
      return results.flatMap(({ topic, partitionResult }) =>
        byResult(`topic ${topic}`, partitionResult, one => [`partition ${one.partitionId} ${type}`, one.errorCode]),
      )
    }),
  ]
}

function configRows(): Row[] {
  const altered = (
    { resources }: RequestOf<typeof AlterConfigs>,
    { responses }: ResponseOf<typeof AlterConfigs>,
  ): Change[] => {
    const results = byKey(responses, resourceText)
    return resources.map(resource => ({
      object: resourceText(resource),
      details: resource.configs.map(config => configText(resource.resourceType, config)),
      errorCode: results.get(resourceText(resource))?.errorCode,
    }))
  }
  const entityText = ({ entity }: Pick<ResponseOf<typeof AlterClientQuotas>['entries'][number], 'entity'>) =>
    entity
      .map(({ entityType, entityName }) => `${entityType} ${entityName ?? '<default>'}`)
      .sort()
      .join(', ')
  return [
    row(AlterConfigs, (request, response) =>
      altered(request, response).map(change => ({
        ...change,
        details: [...change.details!, 'unset all other configs'],
      })),
    ),
    row(IncrementalAlterConfigs, altered),
    row(AlterClientQuotas, ({ entries }, response) => {
      const results = byKey(response.entries, entityText)
      return entries.map(entry => ({
        object: entityText(entry),
        details: entry.ops.map(({ key, value, remove }) => (remove ? `unset ${key}` : `${key}=${value}`)),
        errorCode: results.get(entityText(entry))?.errorCode,
      }))
    }),
  ]
}

function aclRows(): Row[] {
  return [
    row(CreateAcls, ({ creations }, { results }) => creations.map((acl, at) => aclChange(acl, results[at]?.errorCode))),
    // A filter that matches nothing changes nothing, and gets no line.
    row(DeleteAcls, ({ filters }, { filterResults }) =>
      filters.flatMap((filter, at) => {
        const result = filterResults[at]
        if (result?.errorCode === ErrorCode.NONE) {
          return result.matchingAcls.map(acl =>
            aclChange({ ...acl, resourcePatternType: acl.patternType ?? PatternType.LITERAL }, acl.errorCode),
          )
        }
        const acl = {
          ...filter,
          resourceType: filter.resourceTypeFilter,
          resourceName: filter.resourceNameFilter ?? '<any>',
          resourcePatternType: filter.patternTypeFilter,
          principal: filter.principalFilter ?? '<any>',
          host: filter.hostFilter ?? '<any>',
        }
        return [aclChange(acl, result?.errorCode)]
      }),
    ),
  ]
}

function aclChange(acl: CreateAclsRequest['creations'][number], errorCode: number | undefined): Change {
  const nameIn = (table: Readonly<Record<string, number>>, code: number) =>
    code === ANY ? 'ANY' : (nameOfCode(table, code) ?? String(code))
  const details = pairs({
    principal: acl.principal,
    host: acl.host,
    operation: nameIn(AclOperation, acl.operation),
    permission: nameIn(PermissionType, acl.permissionType),
    pattern: acl.resourcePatternType === MATCH ? 'MATCH' : nameIn(PatternType, acl.resourcePatternType),
  })
  return {
    object: `${nameIn(AclResourceType, acl.resourceType).toLowerCase()} ${acl.resourceName}`,
    details,
    errorCode,
  }
}

function userRows(): Row[] {
  const mechanismName = (code: number) => SCRAM_MECHANISMS.find(({ type }) => type === code)?.name ?? code
  const tokenOf = ({ tokenId }: AuditScene) => `token ${tokenId ?? '<unknown>'}`
  return [
    row(AlterUserScramCredentials, ({ deletions, upsertions }, response) => {
      const results = byKey(response.results, ({ user }) => user)
      const steps = [
        ...deletions.map(({ name, mechanism }) => ({ name, text: `delete ${mechanismName(mechanism)}` })),
        ...upsertions.map(({ name, mechanism }) => ({ name, text: `set ${mechanismName(mechanism)}` })),
      ]
      return [...groupBy(steps, ({ name }) => name)].map(([name, own]) => ({
        object: `user ${name}`,
        details: own.map(({ text }) => text),
        errorCode: results.get(name)?.errorCode,
      }))
    }),
    row(CreateDelegationToken, (request, { tokenId, errorCode }, { context }) => {
      const { type, name } = context.session.principal
      const { ownerPrincipalType, ownerPrincipalName, renewers } = request
      const details = [
        `owner=${ownerPrincipalName ? `${ownerPrincipalType}:${ownerPrincipalName}` : `${type}:${name}`}`,
        ...renewers.map(({ principalType, principalName }) => `renewer=${principalType}:${principalName}`),
      ]
      return [{ object: `token ${tokenId || '<new>'}`, details, errorCode }]
    }),
    row(RenewDelegationToken, ({ renewPeriodMs }, { errorCode }, scene) => [
      { object: tokenOf(scene), details: pairs({ renewPeriodMs }), errorCode },
    ]),
    row(ExpireDelegationToken, ({ expiryTimePeriodMs }, { errorCode }, scene) => [
      { object: tokenOf(scene), details: pairs({ expiryTimePeriodMs }), errorCode },
    ]),
  ]
}

function clusterRows(): Row[] {
  const voter = (
    { voterId, voterDirectoryId }: { readonly voterId: number; readonly voterDirectoryId: string },
    { errorCode }: { readonly errorCode: number },
  ) => [{ object: `voter ${voterId}`, details: pairs({ directoryId: voterDirectoryId }), errorCode }]
  return [
    row(UpdateFeatures, ({ featureUpdates }, response) => {
      const results = byKey(response.results, ({ feature }) => feature)
      return featureUpdates.map(({ feature, maxVersionLevel }) => ({
        object: `feature ${feature}`,
        details: pairs({ level: maxVersionLevel }),
        errorCode: results.get(feature)?.errorCode ?? response.errorCode,
      }))
    }),
    row(AddRaftVoter, voter),
    row(RemoveRaftVoter, voter),
    row(UnregisterBroker, ({ brokerId }, { errorCode }) => [{ object: `broker ${brokerId}`, errorCode }]),
    row(UnregisterController, ({ controllerId }, { errorCode }) => [
      { object: `controller ${controllerId}`, errorCode },
    ]),
  ]
}

function groupRows(): Row[] {
  return [
    row(DeleteGroups, (_, { results }) =>
      results.map(({ groupId, errorCode }) => ({ object: `group ${groupId}`, errorCode })),
    ),
    row(
      OffsetCommit,
      ({ groupId, topics }, response, { image }) => {
        const nameOf = (topic: { name?: string | undefined; topicId?: string | undefined }) =>
          topicName(image, topic.name, topic.topicId)
        const codeOf = partitionCodes(response.topics, nameOf)
        return byResult(`group ${groupId}`, flatten(topics, nameOf), ([topic, { partitionIndex, committedOffset }]) => [
          `${topic}-${partitionIndex}=${committedOffset}`,
          codeOf(topic, partitionIndex),
        ])
      },
      // Tools reset offsets with a commit that does not come from a member of the group.
      ({ generationIdOrMemberEpoch }) => generationIdOrMemberEpoch < 0,
    ),
    row(OffsetDelete, ({ groupId, topics }, response) => {
      const codeOf = partitionCodes(response.topics, ({ name }) => name)
      const partitions = flatten(topics, ({ name }) => name)
      return byResult(`group ${groupId}`, partitions, ([topic, { partitionIndex }]) => [
        `${topic}-${partitionIndex}`,
        codeOf(topic, partitionIndex),
      ])
    }),
    row(AlterShareGroupOffsets, ({ groupId, topics }, response) => {
      const codeOf = partitionCodes(response.responses, ({ topicName }) => topicName)
      const partitions = flatten(topics, ({ topicName }) => topicName)
      return byResult(`group ${groupId}`, partitions, ([topic, { partitionIndex, startOffset }]) => [
        `${topic}-${partitionIndex}=${startOffset}`,
        codeOf(topic, partitionIndex),
      ])
    }),
    row(DeleteShareGroupOffsets, ({ groupId, topics }, response) => {
      const results = byKey(response.responses, ({ topicName }) => topicName)
      return byResult(`group ${groupId}`, topics, ({ topicName }) => [topicName, results.get(topicName)?.errorCode])
    }),
    row(
      LeaveGroup,
      ({ groupId, members }, response) =>
        byResult(`group ${groupId}`, [...members.entries()], ([at, { memberId, groupInstanceId }]) => [
          `member ${groupInstanceId ?? memberId}`,
          response.members?.[at]?.errorCode,
        ]),
      // A consumer that leaves by itself sends only its own member id. Any other request comes from an administrator.
      ({ members }) =>
        members.length > 1 || members.some(one => one.memberId === '' || one.reason === REMOVED_BY_ADMIN),
    ),
  ]
}

function transactionRows(): Row[] {
  return [
    row(
      WriteTxnMarkers,
      ({ markers }, response) => {
        const results = byKey(response.markers, ({ producerId }) => producerId)
        return [...groupBy(markers, ({ producerId }) => producerId)].flatMap(([producerId, own]) => {
          const codeOf = partitionCodes(results.get(producerId)?.topics, ({ name }) => name)
          const steps = own.flatMap(({ topics, transactionResult }) =>
            topics.flatMap(({ name, partitionIndexes }) =>
              unique(partitionIndexes).map(
                index => [`${transactionResult ? 'commit' : 'abort'} ${name}-${index}`, codeOf(name, index)] as const,
              ),
            ),
          )
          return byResult(`producer ${producerId}`, steps, step => step)
        })
      },
      // Do not audit this request if it comes from a coordinator, which sends it at the end of every transaction. Any
      // other sender is an administrator who aborts a hanging transaction.
      (_, { context: { connectionId, clientId }, mayActAsBroker }) =>
        connectionId !== OWN_PROCESS && !(COORDINATOR_CLIENT.test(clientId ?? '') && mayActAsBroker()),
    ),
    row(
      InitProducerId,
      ({ transactionalId }, { errorCode }) => [{ object: `transactional_id ${transactionalId}`, errorCode }],
      // Tools abort an open transaction by fencing its producer. Only the client id distinguishes such a tool from a
      // producer that starts.
      ({ transactionalId }, { context }) => transactionalId !== null && ADMIN_CLIENT.test(context.clientId ?? ''),
    ),
  ]
}

function pairs(values: Readonly<Record<string, string | number>>): string[] {
  return Object.entries(values).map(([name, value]) => `${name}=${value}`)
}

function topicName(image: MetadataImage, name: string | null | undefined, topicId = ZERO_UUID): string {
  return name || (image.topics.byId(topicId)?.name ?? (topicId === ZERO_UUID ? '' : `<id ${topicId}>`))
}

function byKey<Item, Key>(items: readonly Item[] | undefined, keyOf: (item: Item) => Key): Map<Key, Item> {
  return new Map(items?.map(item => [keyOf(item), item]))
}

/** Lists the partitions of all topics, each with the name of its topic. */
function flatten<Topic extends { readonly partitions: readonly unknown[] }>(
  topics: readonly Topic[],
  nameOf: (topic: Topic) => string,
): (readonly [string, Topic['partitions'][number]])[] {
  return topics.flatMap(topic => topic.partitions.map(partition => [nameOf(topic), partition] as const))
}

interface TopicResult {
  readonly partitions: readonly { readonly partitionIndex: number; readonly errorCode: number }[]
}

/** Returns a function that looks up the error code of a partition in the topics of a response. */
function partitionCodes<Topic extends TopicResult>(
  topics: readonly Topic[] | undefined,
  nameOf: (topic: Topic) => string,
) {
  const codes = new Map<string, Map<number, number>>()
  for (const [name, { partitionIndex, errorCode }] of flatten(topics ?? [], nameOf)) {
    entryOf(codes, name, () => new Map<number, number>()).set(partitionIndex, errorCode)
  }
  return (name: string, index: number) => codes.get(name)?.get(index)
}

/** Merges the parts of an object, such as its partitions, into one change for each distinct result. */
function byResult<Part>(
  object: string,
  parts: readonly Part[],
  describe: (part: Part) => readonly [detail: string, errorCode: number | undefined],
): Change[] {
  const groups = groupBy(parts.map(describe), ([, errorCode]) => errorCode)
  return [...groups].map(([errorCode, own]) => ({ object, details: own.map(([detail]) => detail), errorCode }))
}
