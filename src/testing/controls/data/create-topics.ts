/** Creates topics and sets configs from inside a node, with the plans and requests of `ottla apply`. */
import { ErrorCode } from '#protocol/errors.js'
import { mapConcurrently } from '../../../base/concurrency.js'
import { Failure, hasCode, isTemporary } from '../../../kafka-client/failure.js'
import type { TopicImage } from '../../../metadata/image.js'
import { textSalt } from '../../../metadata/scram-keys.js'
import { compare } from '../../../tools/apply/compare.js'
import { type Definition, EMPTY_DEFINITION } from '../../../tools/apply/file/definition.js'
import type { InputGroup } from '../../../tools/apply/file/group-input.js'
import type { InputTopic } from '../../../tools/apply/file/topic-input.js'
import { readPassword } from '../../../tools/apply/file/user-input.js'
import { type Plan, type Step, stepsOf } from '../../../tools/apply/plan.js'
import { readImage } from '../../../tools/apply/read-image.js'
import { type Mode, type StepTarget, sendSteps } from '../../../tools/apply/send-steps.js'
import { NotYet, type Operation } from './operation.js'
import { partitionsOf } from './partition-requests.js'

const REQUEST_TIMEOUT_MS = 60_000
/** These errors mean that another caller got there first. */
const OUTDATED = [ErrorCode.TOPIC_ALREADY_EXISTS, ErrorCode.INVALID_PARTITIONS]

/** Compares the parts of a definition with the node's metadata. */
export function planFor({ image }: Operation, parts: Partial<Definition>): Plan {
  const wanted = { ...EMPTY_DEFINITION, ...parts }
  return compare(wanted, readImage(image, wanted))
}

/**
 * Sends the steps that `plan` returns, and plans again after a temporary error. Resolves with the steps that this call
 * has carried out. Rejects with TypeError if the controller refuses one.
 */
export async function runSteps(operation: Operation, plan: () => readonly Step[], mode: Mode): Promise<Step[]> {
  const done: Step[] = []
  const target: StepTarget = {
    timeoutMs: REQUEST_TIMEOUT_MS,
    send: (api, request) => operation.callController(api, request),
    retrying: attempt => attempt(),
    passwordOf: readPassword,
    // Derive the salt, so that nodes that apply a seed at the same time store the same credential.
    saltOf: (user, { type }) => textSalt(`${operation.node.clusterId} ${type} ${user}`),
    onDone: steps => {
      done.push(...steps)
      operation.restartTimeout()
    },
  }
  await operation.retry(() =>
    sendSteps(target, plan(), mode).catch((error: unknown) => {
      if (isTemporary(error) || hasCode(error, ...OUTDATED)) throw new NotYet((error as Failure).message)
      throw error instanceof Failure ? new TypeError(error.message) : error
    }),
  )
  return done
}

/** Creates all topics or, if one is invalid, none. An existing topic gets the missing partitions and configs. */
export async function createTopics(operation: Operation, topics: readonly InputTopic[]): Promise<void> {
  const plan = () => planFor(operation, { topics })
  const [problem] = plan().problems
  if (problem !== undefined) throw problem.place.error(problem.text)
  await runSteps(operation, () => plan().steps, 'check')
  await applyTopics(operation, topics, () => plan().steps)
}

/**
 * Carries out a plan, by default to create missing topics, and waits for new leaders. Returns the topics it created.
 */
export async function applyTopics(
  operation: Operation,
  topics: readonly InputTopic[],
  plan: () => readonly Step[] = () => stepsOf(planFor(operation, { topics }).steps, 'createTopic'),
): Promise<Set<string>> {
  const before = topics.map(({ name }) => operation.image.topics.byName(name)?.partitions.length ?? 0)
  const done = await runSteps(operation, plan, 'apply')
  await operation.catchUp()
  for (const [index, { name }] of topics.entries()) {
    const added = partitionsOf(operation, await operation.retry(() => existingTopic(operation, name))).slice(
      before[index],
    )
    await mapConcurrently(added, partition => operation.retry(() => partition.offset('end')))
    operation.restartTimeout()
  }
  return new Set(stepsOf(done, 'createTopic').map(({ name }) => name))
}

/** Sets the configs of a group, which need not exist, and waits until the nodes have them. */
export async function configureGroup(operation: Operation, group: InputGroup): Promise<void> {
  await runSteps(operation, () => planFor(operation, { groups: [group] }).steps, 'apply')
  await operation.catchUp()
}

/** Returns a topic's metadata. Throws NotYet if the topic does not exist. */
export function existingTopic({ image }: Operation, name: string): TopicImage {
  const topic = image.topics.byName(name)
  if (topic === undefined) throw new NotYet(`the topic ${name} does not exist`)
  return topic
}
