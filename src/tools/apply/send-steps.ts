/** Sends steps to a cluster's controller, with many steps of one type in each request. */
import { ErrorCode, isRetriable } from '#protocol/errors.js'
import { AlterClientQuotas } from '#protocol/messages/alter-client-quotas.js'
import {
  AlterUserScramCredentials,
  type AlterUserScramCredentialsRequest,
} from '#protocol/messages/alter-user-scram-credentials.js'
import { CreateAcls } from '#protocol/messages/create-acls.js'
import { CreatePartitions } from '#protocol/messages/create-partitions.js'
import { CreateTopics } from '#protocol/messages/create-topics.js'
import { DeleteAcls } from '#protocol/messages/delete-acls.js'
import { DeleteTopics } from '#protocol/messages/delete-topics.js'
import { IncrementalAlterConfigs } from '#protocol/messages/incremental-alter-configs.js'
import { FORCE_TAG } from '#protocol/ottla/node-logins-tag.js'
import type { Api, DecodedFields, Encodable, Fields } from '#protocol/schema.js'
import { mapConcurrently } from '../../base/concurrency.js'
import { toAclFilter } from '../../kafka-client/admin/acls.js'
import { alterResource, RESOURCE_TYPES, withOptionHint } from '../../kafka-client/admin/configs.js'
import { quotaEntity, quotaOperation, quotaOwner } from '../../kafka-client/admin/quotas.js'
import { type ApiOutcome, Failure, reasonOf, Status } from '../../kafka-client/failure.js'
import { AclResourceType } from '../../metadata/acl/acl-codes.js'
import { type ScramMechanism, toUpsertion } from '../../metadata/scram-keys.js'
import { quotaKey } from './file/quota-input.js'
import type { InputUser } from './file/user-input.js'
import type { Step } from './plan.js'

/** The way to the controller: over the network for `ottla apply`, and from inside a node for a seed. */
export interface StepTarget {
  readonly timeoutMs: number
  /** Lets the cluster accept a change of credentials that locks its nodes out. */
  readonly force?: boolean | undefined
  send<Q extends Fields, R extends Fields>(api: Api<Q, R>, request: Encodable<Q>): Promise<DecodedFields<R>>
  /** Runs an attempt. It may repeat it after a temporary Failure. */
  retrying<T>(attempt: () => Promise<T>): Promise<T>
  passwordOf(user: InputUser): string
  /** By default the salt is random. */
  saltOf?(user: string, mechanism: ScramMechanism): Uint8Array
  onDone(steps: readonly Step[]): void
}

/** 'check' only asks the controller to validate the steps. It cannot do that for ACLs, users and deletions. */
export type Mode = 'check' | 'apply'

/** Sends one request, and returns the outcome of each step. */
type Request<Type extends Step['type']> = (
  steps: readonly Step<Type>[],
  target: StepTarget,
  validateOnly: boolean,
) => Promise<readonly (ApiOutcome | undefined)[]>

const STEPS_PER_REQUEST = 500
const CAN_BE_CHECKED: readonly Step['type'][] = ['createTopic', 'addPartitions', 'setConfigs', 'setQuotas']
const NO_OUTCOME: ApiOutcome = { errorCode: ErrorCode.UNKNOWN_SERVER_ERROR, errorMessage: 'The response lacks it' }

/** Puts results into the order of their keys. Kafka answers in any order. */
function inOrderOf<R>(keys: readonly string[], results: readonly R[], keyOf: (result: R) => string): (R | undefined)[] {
  const byKey = new Map(results.map(result => [keyOf(result), result]))
  return keys.map(key => byKey.get(key))
}

const nameOf = ({ name }: { readonly name: string }): string => name

const REQUESTS: { readonly [Type in Step['type']]?: Request<Type> } = {
  createTopic: async (steps, { send, timeoutMs }, validateOnly) => {
    const topics = steps.map(({ name, topic }) => ({
      name,
      numPartitions: topic.partitions ?? -1,
      replicationFactor: topic.replicationFactor ?? -1,
      assignments: [],
      configs: [...topic.config].map(([name, value]) => ({ name, value })),
    }))
    return inOrderOf(steps.map(nameOf), (await send(CreateTopics, { topics, timeoutMs, validateOnly })).topics, nameOf)
  },
  addPartitions: async (steps, { send, timeoutMs }, validateOnly) => {
    const topics = steps.map(({ name, count }) => ({ name, count, assignments: null }))
    return inOrderOf(
      steps.map(nameOf),
      (await send(CreatePartitions, { topics, timeoutMs, validateOnly })).results,
      nameOf,
    )
  },
  deleteTopic: async (steps, { send, timeoutMs }) => {
    // Brokers that take ids cannot delete a topic that someone has just created under the same name.
    const request = { topics: steps.map(({ id }) => ({ topicId: id })), topicNames: steps.map(nameOf), timeoutMs }
    const { responses } = await send(DeleteTopics, request)
    const names = new Map(steps.map(({ id, name }) => [id, name]))
    return inOrderOf(request.topicNames, responses, ({ name, topicId }) => name ?? names.get(topicId)!)
  },
  setConfigs: async (steps, { send }, validateOnly) => {
    const resources = steps.map(({ resource, name, fields }) => alterResource(resource, name, fields))
    const { responses } = await send(IncrementalAlterConfigs, { resources, validateOnly })
    const keys = steps.map(({ resource, name }) => `${RESOURCE_TYPES[resource]} ${name}`)
    return inOrderOf(keys, responses, ({ resourceType, resourceName }) => `${resourceType} ${resourceName}`)
  },
  setQuotas: async (steps, { send }, validateOnly) => {
    const entries = steps.map(({ owner, fields }) => {
      const { entity, known } = quotaEntity(owner)
      return { entity, ops: fields.map(field => quotaOperation(field, known)) }
    })
    const response = await send(AlterClientQuotas, { entries, validateOnly })
    return inOrderOf(
      steps.map(({ owner }) => quotaKey(owner)),
      response.entries,
      ({ entity }) =>
        quotaKey(quotaOwner(Object.fromEntries(entity.map(({ entityType, entityName }) => [entityType, entityName])))),
    )
  },
  createAcl: async (steps, { send }) => {
    const creations = steps.map(({ acl }) => ({ ...acl, resourcePatternType: acl.patternType }))
    return (await send(CreateAcls, { creations })).results
  },
  deleteAcl: async (steps, { send }) => {
    const { filterResults } = await send(DeleteAcls, { filters: steps.map(({ acl }) => toAclFilter(acl)) })
    return filterResults.map(
      result => result.matchingAcls.find(({ errorCode }) => errorCode !== ErrorCode.NONE) ?? result,
    )
  },
  setPassword: (steps, target) =>
    alterCredentials(steps, target, async rows => ({
      deletions: [],
      upsertions: await mapConcurrently(rows, ([{ name, user, iterations }, scram]) =>
        toUpsertion(name, target.passwordOf(user), scram, iterations, target.saltOf?.(name, scram)),
      ),
    })),
  deletePassword: (steps, target) =>
    alterCredentials(steps, target, async rows => ({
      deletions: rows.map(([{ name }, { type }]) => ({ name, mechanism: type })),
      upsertions: [],
    })),
}

/** A request can change only one credential of a user, so each user's second mechanism takes a second request. */
async function alterCredentials<S extends Step<'setPassword' | 'deletePassword'>>(
  steps: readonly S[],
  { send, force }: StepTarget,
  requestFor: (rows: (readonly [S, ScramMechanism])[]) => Promise<AlterUserScramCredentialsRequest>,
): Promise<(ApiOutcome | undefined)[]> {
  const outcomes = new Map<string, ApiOutcome>()
  for (let round = 0; ; round++) {
    const open = steps.filter(({ name, mechanisms }) => round < mechanisms.length && !outcomes.get(name)?.errorCode)
    if (open.length === 0) return steps.map(({ name }) => outcomes.get(name))
    const request = await requestFor(open.map(step => [step, step.mechanisms[round]!]))
    const { results } = await send(AlterUserScramCredentials, { ...request, ...(force && FORCE_TAG.request) })
    for (const result of results) outcomes.set(result.user, result)
  }
}

/** Sends the steps in their order, except those for a registry. Rejects with the Failure of a refused step. */
export async function sendSteps(target: StepTarget, steps: readonly Step[], mode: Mode): Promise<void> {
  let batch: Step[] = []
  for (const step of steps) {
    if (mode === 'check' ? !CAN_BE_CHECKED.includes(step.type) : REQUESTS[step.type] === undefined) continue
    // The first ACL of the cluster resource may shut out everybody else, so all of them go into one request.
    const isOfCluster = 'acl' in step && step.acl.resourceType === AclResourceType.CLUSTER
    if (
      batch.length > 0 &&
      (phaseOf(batch[0]!) !== phaseOf(step) || (batch.length >= STEPS_PER_REQUEST && !isOfCluster))
    ) {
      await sendBatch(target, batch, mode)
      batch = []
    }
    batch.push(step)
  }
  if (batch.length > 0) await sendBatch(target, batch, mode)
}

/** A request may succeed in part. So the configs of the cluster, on which those of topics depend, get their own. */
function phaseOf(step: Step): string {
  return step.type === 'setConfigs' ? step.resource : step.type
}

async function sendBatch(target: StepTarget, steps: readonly Step[], mode: Mode): Promise<void> {
  const request = REQUESTS[steps[0]!.type] as Request<Step['type']>
  const rest = await target.retrying(async () => {
    const outcomes = await request(steps, target, mode === 'check')
    const isDone = (_: Step, index: number) => outcomes[index]?.errorCode === ErrorCode.NONE
    const done = steps.filter(isDone)
    if (done.length > 0 && mode === 'apply') target.onDone(done)
    const left = steps.filter((step, index) => !isDone(step, index))
    const outcome = outcomes[steps.indexOf(left[0]!)] ?? NO_OUTCOME
    // Send throttled steps again, without those that are done.
    if (left.length === 0 || (done.length > 0 && isRetriable(outcome.errorCode))) return [left]
    // This is also how a controller refuses a request that would write too many records.
    const half = Math.floor(left.length / 2)
    if (outcome.errorCode === ErrorCode.POLICY_VIOLATION && steps.length > 1)
      return [left.slice(0, half), left.slice(half)]
    throw withOptionHint(new Failure(left[0]!.place.describe(reasonOf(outcome)), Status.FAILED, outcome.errorCode), [])
  })
  for (const some of rest) if (some.length > 0) await sendBatch(target, some, mode)
}
