/** Checks a plan before its first step, with the guards of the single commands. It changes nothing. */
import { ErrorCode } from '#protocol/errors.js'
import { DescribeCluster } from '#protocol/messages/describe-cluster.js'
import { Metadata } from '#protocol/messages/metadata.js'
import { groupBy } from '../../base/lists.js'
import { supportsRanges } from '../../kafka-client/admin/access/authorizer-settings.js'
import { findLockOut } from '../../kafka-client/admin/access/lock-out.js'
import { readConfigWarnings } from '../../kafka-client/admin/config-warnings.js'
import { Survey } from '../../kafka-client/admin/survey.js'
import { expectChangeable, expectSettled } from '../../kafka-client/admin/topics.js'
import {
  describeUnchanged,
  findNameDoubt,
  findOwnLockout,
  findPasswordDoubt,
  readNodeLogins,
} from '../../kafka-client/admin/users.js'
import type { Client } from '../../kafka-client/client.js'
import { Failure, hasCode, isOutage } from '../../kafka-client/failure.js'
import { findTopics } from '../../kafka-client/partitions.js'
import { AclOperation, PermissionType } from '../../metadata/acl/acl-codes.js'
import { sentence } from '../../runtime/text.js'
import { findAclMistake } from '../../security/acl/mistakes.js'
import { ROTATION_GUIDE } from '../../security/node-login.js'
import { type ApplyOptions, targetOf } from './carry-out.js'
import { readPassword } from './file/user-input.js'
import { findLosses, type Warning } from './losses.js'
import { type ClusterState, type Plan, type Step, stepsOf } from './plan.js'
import { findIncompatible } from './schema-steps.js'
import { sendSteps } from './send-steps.js'

export interface ReviewOptions extends ApplyOptions {
  /** A dry run needs neither passwords nor the permission to change anything. */
  readonly dryRun?: boolean | undefined
}

export interface Review {
  /** Each of these messages prevents the whole plan. */
  readonly refusals: string[]
  readonly warnings: Warning[]
  /** What a dry run could not check. */
  readonly unchecked: string[]
}

export const DENIED = [
  ErrorCode.CLUSTER_AUTHORIZATION_FAILED,
  ErrorCode.TOPIC_AUTHORIZATION_FAILED,
  ErrorCode.GROUP_AUTHORIZATION_FAILED,
]
/** A message takes time to find its line in a large file, and nobody reads thousands of them. */
export const MESSAGES_MAX = 20

/** Adds what is wrong with single steps to `plan.problems`, and returns the rest. */
export async function review(plan: Plan, state: ClusterState, options: ReviewOptions): Promise<Review> {
  const { client, registry, force, dryRun } = options
  const { steps } = plan
  const found: Review = { refusals: [], warnings: await findLosses(client, steps), unchecked: [] }
  const attempt = (work: Promise<unknown>) =>
    work.catch((error: unknown) => {
      if (!(error instanceof Failure) || isOutage(error)) throw error
      if (dryRun && hasCode(error, ...DENIED))
        found.unchecked.push('The cluster has not validated the plan, because this user may not apply it.')
      else found.refusals.push(error.message)
    })
  if (registry !== null) plan.problems.push(...(await findIncompatible(registry, steps, state)))
  const resized = stepsOf(steps, 'addPartitions', 'deleteTopic').map(({ name }) => name)
  if (resized.length > 0) await attempt(expectChangeable(client, await findTopics(client, resized), force))
  const enlarged = stepsOf(steps, 'addPartitions').map(({ name }) => name)
  if (enlarged.length > 0) await attempt(expectSettled(client, enlarged))
  await attempt(
    sendSteps(
      targetOf(options, () => {}),
      steps,
      'check',
    ),
  )
  if (!dryRun) await attempt(expectPermissions(client, steps))
  await reviewAcls(plan, options, found)
  await reviewUsers(plan, state, options, found)
  await reviewConfigs(client, steps, found)
  for (const step of stepsOf(steps, 'deleteVersion')) {
    found.warnings.push({ step, text: 'Producers can no longer use this version. Its records stay readable.' })
  }
  for (const step of stepsOf(steps, 'register')) {
    if (step.version.isForced)
      found.warnings.push({ step, text: 'With force: true, it is not checked, so consumers may fail to read records.' })
    for (const text of step.version.isImport ? [] : (step.version.parse().warnings?.() ?? []))
      found.warnings.push({ step, text: sentence(text) })
  }
  return found
}

/** The requests for ACLs, users and deletions cannot be validated, so ask whether the user may send them. */
async function expectPermissions(client: Client, steps: readonly Step[]): Promise<void> {
  const lacks = (operations: number, operation: number) => operations >= 0 && (operations & (1 << operation)) === 0
  const changesAccess = stepsOf(steps, 'createAcl', 'deleteAcl', 'setPassword', 'deletePassword').length > 0
  const topics = stepsOf(steps, 'deleteTopic').map(({ name }) => ({ name }))
  if (!changesAccess && topics.length === 0) return
  const cluster = await client.toAny(DescribeCluster, { includeClusterAuthorizedOperations: true })
  const isAdministrator = !lacks(cluster.clusterAuthorizedOperations, AclOperation.ALTER)
  if (changesAccess && !isAdministrator)
    throw new Failure('to change ACLs and users, you need an ACL that allows alter on the cluster')
  // An administrator may have Delete on the cluster, which no response shows.
  if (isAdministrator) return
  const metadata = await client.toAny(Metadata, {
    topics,
    allowAutoTopicCreation: false,
    includeTopicAuthorizedOperations: true,
  })
  const denied = metadata.topics.find(topic => lacks(topic.topicAuthorizedOperations, AclOperation.DELETE))
  if (denied !== undefined)
    throw new Failure(`to delete the topic ${denied.name}, you need an ACL that allows delete on it`)
}

async function reviewAcls({ steps, problems }: Plan, { client, force }: ReviewOptions, found: Review): Promise<void> {
  const [created, deleted] = [stepsOf(steps, 'createAcl'), stepsOf(steps, 'deleteAcl')]
  const aclsOf = (some: typeof created | typeof deleted) => some.map(({ acl }) => acl)
  const hasRanges = await supportsRanges(client, aclsOf(created))
  for (const step of created) {
    const mistake = findAclMistake(step.acl, { hasRanges })
    if (mistake?.kind === 'host' && !hasRanges) problems.push({ place: step.place, text: mistake.message })
    else if (mistake?.isCertain) found.warnings.push({ step, text: `It has no effect: ${mistake.message}.` })
  }
  for (const step of [...created, ...deleted]) {
    const isDenial = step.acl.permissionType === PermissionType.DENY
    if (isDenial !== (step.type === 'deleteAcl'))
      found.warnings.push({ step, text: 'Clients that do this now may be refused.' })
    else if (isDenial) found.warnings.push({ step, text: 'Other ACLs may then allow this.' })
  }
  const lockOut = await findLockOut(client, aclsOf(created), aclsOf(deleted))
  if (lockOut?.isCertain && !force) found.refusals.push(`${lockOut.message}. If you mean it, add --force`)
  else if (lockOut) found.warnings.push({ step: deleted.at(-1) ?? created.at(-1)!, text: sentence(lockOut.message) })
}

async function reviewUsers(
  { steps, problems }: Plan,
  state: ClusterState,
  options: ReviewOptions,
  found: Review,
): Promise<void> {
  const { client, env, force, dryRun } = options
  const changes = stepsOf(steps, 'setPassword', 'deletePassword')
  if (changes.length === 0) return
  const rowsOf = ({ name: user, mechanisms }: (typeof changes)[number]) =>
    mechanisms.map(({ name }) => ({ user, mechanism: name }))
  const storedOf = (user: string) => [...(state.users.get(user)?.keys() ?? [])].map(mechanism => ({ user, mechanism }))
  const nodeLogins = await readNodeLogins(client)
  const byUser = groupBy(changes, ({ name }) => name)
  for (const step of changes) {
    const { name, place } = step
    const warn = (text: string) => found.warnings.push({ step, text: sentence(text) })
    const doubt = (text: string | null) =>
      text !== null && (force ? warn(text) : problems.push({ place, text: `${text}. If you mean it, add --force` }))
    const isOfNodes = rowsOf(step).some(row =>
      nodeLogins.some(({ user, mechanism }) => user === name && mechanism === row.mechanism),
    )
    if (isOfNodes) doubt(`nodes log in to each other as this user: ${ROTATION_GUIDE}`)
    if (step.type === 'deletePassword') {
      doubt(await findOwnLockout(client, rowsOf(step), storedOf(name)))
      warn('Clients that use this password are disconnected, and cannot log in again')
      continue
    }
    if (step.action === 'create') doubt(findNameDoubt(name))
    else if (step.fields.some(({ previous }) => previous !== null))
      warn('Clients with the old password cannot log in again')
    for (const text of describeUnchanged(client, byUser.get(name)!.flatMap(rowsOf), storedOf(name)))
      warn(text.replace(/^Warning: t/, 'T'))
    if (/^\$\{?\w+\}?$|\{\{/.test(step.user.password ?? ''))
      doubt('the password looks like a placeholder, but would be used as it is. For a variable, write { env: NAME }')
    else if (step.user.password !== undefined)
      warn('Everyone who can read the file knows this password. Prefer { env: NAME }')
    try {
      doubt(findPasswordDoubt(readPassword(step.user, env)))
    } catch (error) {
      if (dryRun && (step.user.env ?? step.user.file) !== undefined)
        warn('The password is not available here, but is needed to apply the plan')
      else if (found.refusals.push((error as Error).message) > MESSAGES_MAX) return
    }
  }
}

/**
 * Marks configs that would have no effect. That depends only on their names, so one request for each kind is enough.
 */
async function reviewConfigs(client: Client, steps: readonly Step[], found: Review): Promise<void> {
  const kinds = groupBy(stepsOf(steps, 'setConfigs', 'createTopic'), step =>
    step.type === 'setConfigs' ? step.resource : 'topic',
  )
  for (const [source, some] of kinds) {
    const setOf = ({ fields }: Step) => fields.filter(({ name, value }) => value !== null && name.includes('.'))
    const settings = some.flatMap(setOf).map(field => ({ ...field, source }))
    const warnings = await readConfigWarnings(new Survey(client), source, some[0]!.name, settings)
    for (const step of some) {
      for (const { name } of setOf(step))
        if (warnings.has(name)) found.warnings.push({ step, text: warnings.get(name)!.text })
    }
  }
}
