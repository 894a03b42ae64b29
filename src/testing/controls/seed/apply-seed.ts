import { TimeoutError } from '../../../base/errors.js'
import type { Broker } from '../../../broker/create-broker.js'
import type { BrokerConfig } from '../../../config/broker-config.js'
import { validateTopicConfigs } from '../../../config/resource-checks.js'
import { topicConfigOf } from '../../../config/topic-config.js'
import { isSystemTopic } from '../../../controller/internal-topics.js'
import type { ImportWarning } from '../../../kafka-client/imports/import-check.js'
import { NO_LEADER, ResourceType } from '../../../metadata/image.js'
import type { Millis } from '../../../runtime/ports.js'
import { counted, printable } from '../../../runtime/text.js'
import type { InputTopic } from '../../../tools/apply/file/topic-input.js'
import { readPassword } from '../../../tools/apply/file/user-input.js'
import { type Step, stepsOf } from '../../../tools/apply/plan.js'
import { checkRecords } from '../data/batches.js'
import { applyTopics, existingTopic, planFor, runSteps } from '../data/create-topics.js'
import type { SchemaSupport } from '../data/encoding-input.js'
import { NotYet, Operation } from '../data/operation.js'
import type { TopicRecords } from '../data/record-input.js'
import { findWarnings } from '../data/record-warnings.js'
import type { Seed } from './seed.js'
import { checkAccess, findOtherPasswords } from './seed-access.js'
import { SeedHistory, warn } from './seed-history.js'
import { marksOf, newEntries, reportRest } from './seed-plan.js'
import { markRecords, needsRecords, writeRecords } from './seed-records.js'

export interface SeedTimeouts {
  /** The timeout for each step of applying a seed, such as waiting until enough brokers have started. */
  readonly stepMs: Millis
  /** How long to wait for the leaders of existing topics before starting without checking their records. */
  readonly leadersMs: Millis
  /** True if no further broker will start, so that waiting for one is in vain. */
  readonly hasAllBrokers?: boolean
}

const TIMEOUTS: SeedTimeouts = { stepMs: 120_000, leadersMs: 10_000 }
export const EMBEDDED_TIMEOUTS: SeedTimeouts = { ...TIMEOUTS, hasAllBrokers: true }

/**
 * Validates a seed against the running cluster, then creates what is missing. It changes nothing that exists, and of
 * what was deleted it brings back only topics. Resolves with the differences that remain, which it has logged.
 *
 * Every step is idempotent, even if several nodes run it at once. An invalid seed rejects with TypeError before
 * anything changes.
 */
export async function applySeed(
  seed: Seed,
  brokers: () => readonly Broker[],
  registry: SchemaSupport['registry'],
  timeouts = TIMEOUTS,
): Promise<readonly string[]> {
  const marks = marksOf(seed)
  if (seed.topics.length + marks.length === 0 && !seed.schemas) return []
  const title = seed.file === null ? 'creating topics and records' : `applying ${printable(seed.file)}`
  const begin = (timeoutMs: Millis): Operation => new Operation(title, brokers, { timeoutMs })
  return await begin(timeouts.stepMs).run(async operation => {
    // Skip the seed on a controller-only node. It cannot log in to the brokers, and waiting for them could deadlock,
    // because they may be waiting for this node to become ready.
    if (operation.nodes.every(node => node.parts!.broker === null)) {
      warn(operation, 'this node ignores the seed: only nodes with the role broker apply it')
      return []
    }
    await operation.catchUp()
    const history = new SeedHistory(operation)
    await history.open()
    const limits = {
      history,
      mayConfigureCluster: [...operation.image.topics.all()].every(({ name }) => isSystemTopic(name, operation.config)),
      otherPasswords: await findOtherPasswords(operation, seed.users),
    }
    const plan = () => planFor(operation, { ...seed, subjects: new Map(), owns: [] })
    const first = plan().steps
    // Most starts have nothing new, and then need not plan again for each attempt.
    const planEntries = newEntries(first, limits).length === 0 ? () => [] : () => newEntries(plan().steps, limits)
    // A topic that differs from the seed may refuse or expire the seed's records, so they wait until it fits.
    const ofTopics = stepsOf(first, 'addPartitions', 'setConfigs').filter(
      step => !('resource' in step) || step.resource === 'topic',
    )
    const unfit = new Set(ofTopics.map(({ name }) => name))
    const findMissing = (inputs: readonly TopicRecords[]) =>
      missingRecords(
        begin(timeouts.leadersMs),
        inputs.filter(({ topic }) => !unfit.has(topic)),
      )
    let missing = await findMissing(seed.records)
    checkAccess(operation, seed)
    await check(operation, seed, planEntries, missing, timeouts)

    const encoded =
      seed.schemas && (await registerSchemas(operation, begin(timeouts.leadersMs), seed, registry, history))
    // Recheck which records are missing, now that they contain their real schema ids. A partly written seed is
    // recognized by a hash of the encoded records, and the ids change that hash.
    if (seed.schemas !== null)
      missing = await findMissing(encoded ?? seed.records.filter(({ topic }) => !seed.schemas!.topics.includes(topic)))
    operation.restartTimeout()
    await runSteps(operation, planEntries, 'apply')
    await history.add(marks)
    const created = await applyTopics(operation, absentTopics(operation, seed))
    reportRest(plan(), seed, limits)

    // Recheck which records the pre-existing topics lack. Since the first check, another node may have written them.
    const stillMissing = await findMissing(missing.filter(({ topic }) => !created.has(topic)))
    const inputs = [...missing.filter(({ topic }) => created.has(topic)), ...stillMissing]
    await markRecords(operation, history, seed.records, new Set(inputs.map(({ topic }) => topic)))
    for (const input of inputs) {
      const partitionCount = (await operation.retry(() => existingTopic(operation, input.topic))).partitions.length
      const target = { partitionCount, rules: operation.topicConfig(input.topic), remedies: remediesFor(input) }
      for (const warning of findWarnings(operation, input, target))
        if (!isLoss(warning)) warn(operation, warning.message)
      await writeRecords(operation, input, created.has(input.topic))
    }
    if (seed.schemas === null || encoded !== null) await history.finish()
    await operation.catchUp()
    return history.differences
  })
}

function absentTopics({ image }: Operation, { topics }: Seed): InputTopic[] {
  return topics.filter(({ name }) => image.topics.byName(name) === undefined)
}

/** Whether retention would delete records of the seed. `check` refuses that, unless the seed allows it. */
function isLoss({ kind }: ImportWarning): boolean {
  return kind === 'expiry' || kind === 'size'
}

function remediesFor({ topic }: TopicRecords) {
  const example = (option: string) => `${topic}: { ${option}: true, records: [...] }`
  return { newTimestamps: example('newTimestamps'), repartition: example('repartition') }
}

/**
 * Registers the seed's schemas, and returns the seed's records with their real schema ids. Returns null if the schemas
 * topic is still leaderless when the short operation `brief` times out.
 */
async function registerSchemas(
  operation: Operation,
  brief: Operation,
  { schemas }: Seed,
  registry: SchemaSupport['registry'],
  history: SeedHistory,
): Promise<readonly TopicRecords[] | null> {
  try {
    return await schemas!.register(brief, registry, history)
  } catch (error) {
    if (!(error instanceof TimeoutError)) throw error
    const topic = operation.image.topics.byName(operation.config.get('registry.topic')!)
    // Retry with the long timeout, because a new cluster may still be starting. But give up if the schemas topic exists
    // without a leader: this node must be able to restart while other nodes are down.
    if (topic?.partitions[0]?.leader !== NO_LEADER) return await schemas!.register(operation, registry, history)
    warn(operation, `skipping the seed's schemas and the records that need them: ${error.message}`)
    return null
  }
}

/** Throws TypeError if the seed has schemas, but this broker has no registry. */
export function expectRegistry({ schemas, place }: Seed, config: BrokerConfig): void {
  if (schemas === null || !config.node.roles.broker || config.get('registry.listener')) return
  const remedy = 'start with --registry PORT, or set registry.listener (KAFKA_REGISTRY_LISTENER in the image)'
  throw place.at('schemas').error(`this node has no schema registry: ${remedy}`)
}

async function missingRecords(operation: Operation, inputs: readonly TopicRecords[]): Promise<TopicRecords[]> {
  const missing: TopicRecords[] = []
  for (const input of inputs) {
    try {
      const exists = operation.image.topics.byName(input.topic) !== undefined
      if (!exists || (await needsRecords(operation, input))) missing.push(input)
    } catch (error) {
      if (!(error instanceof TimeoutError)) throw error
      // Only warn, because this node must be able to restart while the topic's leader is down.
      warn(operation, `skipping the seed's records for ${input.topic}: ${error.message}`)
    }
  }
  return missing
}

function withStoreHint(problem: string): string {
  if (!problem.startsWith('Tiered Storage functionality is disabled')) return problem
  return `${problem} Pass tieredStorage: true, or start the node with --tiered-storage URL.`
}

async function check(
  operation: Operation,
  seed: Seed,
  planEntries: () => Step[],
  missing: readonly TopicRecords[],
  { hasAllBrokers }: SeedTimeouts,
): Promise<void> {
  const { config: current, image } = operation
  const entries = planEntries()
  for (const { user } of stepsOf(entries, 'setPassword')) readPassword(user)
  await runSteps(operation, planEntries, 'check')
  const ofCluster = stepsOf(entries, 'setConfigs').find(({ resource }) => resource === 'cluster')
  const added = ofCluster?.fields.map(({ name, value }) => [name, value!] as const) ?? []
  const { config } = current.withDynamic(new Map([...current.clusterConfig, ...added]), current.brokerConfig)
  const inputs = new Map(missing.map(input => [input.topic, input]))
  for (const topic of seed.topics) {
    const existing = image.topics.byName(topic.name)?.partitions.length
    const overrides = existing === undefined ? topic.config : image.configs.of(ResourceType.TOPIC, topic.name)
    const problem = existing !== undefined || overrides.size === 0 ? null : validateTopicConfigs(overrides, config)
    if (problem !== null) throw topic.place.at('config').error(withStoreHint(problem))
    const partitions = existing ?? topic.partitions ?? config.get('num.partitions')
    const input = inputs.get(topic.name)
    if (input === undefined) continue
    const rules = topicConfigOf(config, overrides)
    checkRecords(input, partitions, rules, operation.wallTime)
    if (seed.mayExpire.has(topic.name)) continue
    const target = { partitionCount: partitions, rules, remedies: remediesFor(input) }
    const expiry = findWarnings(operation, input, target).find(isLoss)
    if (expiry !== undefined) throw new TypeError(`${expiry.message}. To let them expire, set allowExpiry: true there`)
  }
  if (!hasAllBrokers) await waitForBrokers(operation, seed, config)
  const plan = () => planFor(operation, { topics: absentTopics(operation, seed) })
  const [problem] = plan().problems
  if (problem !== undefined) throw problem.place.error(problem.text)
  await runSteps(operation, () => plan().steps, 'check')
}

/** Waits until there are enough brokers for the new topics. Other nodes of a new cluster may still be starting. */
async function waitForBrokers(operation: Operation, { topics }: Seed, config: BrokerConfig): Promise<void> {
  const brokers = (): number => operation.image.cluster.brokers.size
  for (const { name, replicationFactor, place } of topics) {
    const needed = replicationFactor ?? config.get('default.replication.factor')
    if (brokers() >= needed || operation.image.topics.byName(name) !== undefined) continue
    const need = place.describe(`the replication factor is ${needed}`)
    const reason = (): string => `${need}, but the cluster has ${counted(brokers(), 'broker')}`
    warn(operation, `the seed waits for more brokers: ${reason()}`)
    await operation.retry(() => {
      if (brokers() < needed) throw new NotYet(reason())
    })
  }
}
