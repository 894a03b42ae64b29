import { TimeoutError } from '../../../base/errors.js'
import type { Broker } from '../../../broker/create-broker.js'
import type { BrokerConfig } from '../../../config/broker-config.js'
import { validateTopicConfigs } from '../../../config/resource-checks.js'
import { topicConfigOf } from '../../../config/topic-config.js'
import type { ImportWarning } from '../../../kafka-client/imports/import-check.js'
import { NO_LEADER, ResourceType } from '../../../metadata/image.js'
import type { Millis } from '../../../runtime/ports.js'
import { counted, printable } from '../../../runtime/text.js'
import { checkRecords } from '../data/batches.js'
import { applyTopics, checkTopics, conflictOf, existingTopic, type Mode, setConfig } from '../data/create-topics.js'
import type { SchemaSupport } from '../data/encoding-input.js'
import { configureGroups } from '../data/group-config.js'
import { NotYet, Operation } from '../data/operation.js'
import type { TopicRecords } from '../data/record-input.js'
import { findWarnings } from '../data/record-warnings.js'
import type { Seed } from './seed.js'
import { applyAccess, checkAccess } from './seed-access.js'
import { needsRecords, writeRecords } from './seed-records.js'

export interface SeedTimeouts {
  /** The timeout for each step of applying a seed, such as waiting until enough brokers have started. */
  readonly stepMs: Millis
  /** How long to wait for the leaders of existing topics before starting without checking their records. */
  readonly leadersMs: Millis
}

const TIMEOUTS: SeedTimeouts = { stepMs: 120_000, leadersMs: 10_000 }

/**
 * Validates a seed against the running cluster, then adds what is missing. Every step is idempotent, even if several
 * nodes run it at once. An invalid seed rejects with TypeError before anything changes. Only an incompatible schema is
 * detected later, during registration; by then, other schemas may have been registered.
 */
export async function applySeed(
  seed: Seed,
  brokers: () => readonly Broker[],
  registry: SchemaSupport['registry'],
  timeouts = TIMEOUTS,
): Promise<void> {
  const { topics, groups, config, users, acls } = seed
  if (topics.length + groups.length + config.size + users.length + acls.length === 0 && !seed.schemas) return
  const title = seed.file === null ? 'creating topics and records' : `applying ${printable(seed.file)}`
  const begin = (timeoutMs: Millis): Operation => new Operation(title, brokers, { timeoutMs })
  await begin(timeouts.stepMs).run(async operation => {
    // Skip the seed on a controller-only node. It cannot log in to the brokers, and waiting for them could deadlock,
    // because they may be waiting for this node to become ready.
    if (operation.nodes.every(node => node.parts!.broker === null)) {
      return warn(operation, 'this node ignores the seed: only nodes with the role broker apply it')
    }
    await operation.catchUp()
    let missing = await missingRecords(begin(timeouts.leadersMs), seed.records)
    await check(operation, seed, missing)
    if (seed.schemas !== null) {
      const records = await registerSchemas(operation, begin(timeouts.leadersMs), seed, registry)
      // Recheck which records are missing, now that they contain their real schema ids. A partly written seed is
      // recognized by a hash of the encoded records, and the ids change that hash.
      missing = await missingRecords(begin(timeouts.leadersMs), records)
      operation.restartTimeout()
    }
    await setClusterConfig(operation, seed, 'apply')
    await applyAccess(operation, seed)
    await configureGroups(operation, groups, 'apply')
    const created = await applyTopics(operation, topics)
    // Recheck which records the pre-existing topics lack. Since the first check, partitions may have been added, or
    // another node may have written the records.
    const older = missing.filter(({ topic }) => !created.has(topic))
    const stillMissing = new Set(await missingRecords(begin(timeouts.leadersMs), older))
    for (const input of missing) {
      const isNew = created.has(input.topic)
      if (!isNew && !stillMissing.has(input)) continue
      const partitionCount = (await operation.retry(() => existingTopic(operation, input.topic))).partitions.length
      const target = { partitionCount, rules: operation.topicConfig(input.topic), remedies: remediesFor(input) }
      for (const warning of findWarnings(operation, input, target))
        if (!isLoss(warning)) warn(operation, warning.message)
      await writeRecords(operation, input, isNew)
    }
  })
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
 * Registers the seed's schemas, and returns the seed's records with their real schema ids. If the schemas topic is
 * still leaderless when the short operation `brief` times out, skips the schemas and the records that need them.
 */
async function registerSchemas(
  operation: Operation,
  brief: Operation,
  { schemas, records }: Seed,
  registry: SchemaSupport['registry'],
): Promise<readonly TopicRecords[]> {
  try {
    return await schemas!.register(brief, registry)
  } catch (error) {
    if (!(error instanceof TimeoutError)) throw error
    const topic = operation.image.topics.byName(operation.config.get('registry.topic')!)
    // Retry with the long timeout, because a new cluster may still be starting. But give up if the schemas topic exists
    // without a leader: this node must be able to restart while other nodes are down.
    if (topic?.partitions[0]?.leader !== NO_LEADER) return await schemas!.register(operation, registry)
    warn(operation, `skipping the seed's schemas and the records that need them: ${error.message}`)
    return records.filter(({ topic }) => !schemas!.topics.includes(topic))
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

async function check(operation: Operation, seed: Seed, missing: readonly TopicRecords[]): Promise<void> {
  checkAccess(operation, seed)
  await setClusterConfig(operation, seed, 'check')
  await configureGroups(operation, seed.groups, 'check')
  const { config: current, image } = operation
  const { config } = current.withDynamic(new Map([...current.clusterConfig, ...seed.config]), current.brokerConfig)
  const inputs = new Map(missing.map(input => [input.topic, input]))
  for (const topic of seed.topics) {
    const conflict = conflictOf(operation, topic)
    if (conflict !== null) warn(operation, `the seed differs from ${topic.name}: ${conflict}, which it keeps`)
    const overrides = new Map([...image.configs.of(ResourceType.TOPIC, topic.name), ...topic.config])
    const problem = topic.config.size === 0 ? null : validateTopicConfigs(overrides, config)
    if (problem !== null) throw topic.place.at('config').error(withStoreHint(problem))
    const existing = image.topics.byName(topic.name)?.partitions.length ?? 0
    const partitions = Math.max(existing, topic.partitions ?? 0) || config.get('num.partitions')
    const input = inputs.get(topic.name)
    if (input === undefined) continue
    const rules = topicConfigOf(config, overrides)
    checkRecords(input, partitions, rules, operation.wallTime)
    if (seed.mayExpire.has(topic.name)) continue
    const target = { partitionCount: partitions, rules, remedies: remediesFor(input) }
    const expiry = findWarnings(operation, input, target).find(isLoss)
    if (expiry !== undefined) throw new TypeError(`${expiry.message}. To let them expire, set allowExpiry: true there`)
  }
  if (seed.file !== null) await waitForBrokers(operation, seed, config)
  await checkTopics(operation, seed.topics)
}

function setClusterConfig(operation: Operation, { config, place }: Seed, mode: Mode): Promise<void> {
  return operation.retry(() => setConfig(operation, ResourceType.BROKER, { name: '', config, place }, mode))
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

function warn({ node }: Operation, message: string): void {
  node.parts!.ports.logger.child({ component: 'seed' }).warn({}, message)
}
