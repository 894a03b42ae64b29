/** kafka-topics with --list, --describe and --create. */
import { ErrorCode } from '#protocol/errors.js'
import { topicConfigs, topicValues } from '../../../kafka-client/admin/configs.js'
import { type EligibleLeaders, readEligibleLeaders } from '../../../kafka-client/admin/elections.js'
import { moving } from '../../../kafka-client/admin/reassignments.js'
import { Survey } from '../../../kafka-client/admin/survey.js'
import { createTopic, untilLed } from '../../../kafka-client/admin/topics.js'
import type { Client } from '../../../kafka-client/client.js'
import { Failure, fallback, hasCode, usage } from '../../../kafka-client/failure.js'
import { findTopics, nameOf, type PartitionInfo, type Topic } from '../../../kafka-client/partitions.js'
import { printable } from '../../../runtime/text.js'
import type { Terminal } from '../../admin/terminal.js'
import { positiveNumber, type Tool, type ToolArguments, type ToolTask } from './tool.js'

const REPLICATION_FACTOR_MAX = 32_767
const MIN_ISR = 'min.insync.replicas'
const COLLISION_WARNING =
  "WARNING: Due to limitations in metric names, topics with a period ('.') or underscore ('_') could collide. " +
  'To avoid issues it is best to use either, but not both.'

interface Described extends PartitionInfo, Partial<EligibleLeaders> {
  /** The reassignment in progress. */
  readonly move: { readonly adding: readonly number[]; readonly removing: readonly number[] } | undefined
}

/** The options of --describe that show only some partitions. */
const FILTERS: Readonly<Record<string, (partition: Described, minIsr: number) => boolean>> = {
  'under-replicated-partitions': partition => partition.isr.length < replicationFactorOf(partition),
  'unavailable-partitions': ({ leader }) => leader === null,
  'under-min-isr-partitions': ({ leader, isr }, minIsr) => leader === null || isr.length < minIsr,
  'at-min-isr-partitions': ({ isr }, minIsr) => isr.length === minIsr,
}
const DESCRIBE_FLAGS = ['if-exists', 'topics-with-overrides', ...Object.keys(FILTERS)]

/** The actions of kafka-topics. `own` lists the options that are allowed only with that action. */
const ACTIONS: Readonly<Record<string, { taskOf(args: ToolArguments): ToolTask; own: readonly string[] }>> = {
  list: { taskOf: list, own: [] },
  describe: { taskOf: describe, own: DESCRIBE_FLAGS },
  create: { taskOf: create, own: ['if-not-exists', 'partitions', 'replication-factor', 'config'] },
}

export const kafkaTopics: Tool = {
  options: {
    flags: [...Object.keys(ACTIONS), ...DESCRIBE_FLAGS, 'if-not-exists', 'exclude-internal'],
    values: ['topic', 'partitions', 'replication-factor', 'config'],
  },
  supported: '--list, --describe and --create',
  instead: 'ottla topics',
  taskOf: args => {
    args.expectOperands()
    const action = args.action(...Object.keys(ACTIONS))
    const stray = Object.entries(ACTIONS).flatMap(([name, { own }]) => (name === action ? [] : own))
    args.expectNoneWith(action, ...stray)
    return ACTIONS[action]!.taskOf(args)
  },
}

/** Parses a pattern for topics. As in Kafka, that is a regex for the whole name, and a comma acts like `|`. */
export function patternOf(text: string): RegExp {
  try {
    const alternatives = text.replaceAll(',', '|').replace(/ |^["']+|["']+$/g, '')
    return new RegExp(`^(?:${alternatives})$`)
  } catch {
    throw usage(`the topic ${text} is not a regular expression`)
  }
}

/** Selects topics by --topic. */
export function selectionOf(args: ToolArguments, excluding = 'exclude-internal'): (client: Client) => Promise<Topic[]> {
  const pattern = patternOf(args.one('topic')?.trim() ?? '.*')
  const isSelected = ({ name, isInternal }: Topic) => pattern.test(name) && !(isInternal && args.has(excluding))
  return async client => (await findTopics(client, null)).filter(isSelected)
}

function list(args: ToolArguments): ToolTask {
  const select = selectionOf(args)
  // Kafka prints an empty line if there is no topic.
  return { run: async client => [(await select(client)).map(({ name }) => printable(name)).join('\n')] }
}

function describe(args: ToolArguments): ToolTask {
  const select = selectionOf(args)
  const filters = Object.entries(FILTERS).flatMap(([name, filter]) => (args.has(name) ? [filter] : []))
  const run: ToolTask['run'] = async (client, _, terminal) => {
    const topics = await select(client)
    if (topics.length === 0 && args.has('topic') && !args.has('if-exists')) {
      throw new Failure(`Topic '${args.one('topic')}' does not exist as expected`)
    }
    if (filters.length > 0) {
      const values = await topicValues(client, topics, [MIN_ISR])
      const partitionsOf = await describePartitions(client, topics, terminal)
      const isShown = (partition: Described): boolean =>
        filters.some(filter => filter(partition, Number(values.get(partition.topic)?.get(MIN_ISR))))
      return topics.flatMap(topic => partitionsOf(topic).filter(isShown).map(partitionLine))
    }
    const configs = await topicConfigs(client, topics, null)
    const partitionsOf = await describePartitions(client, topics, terminal)
    const onlyOverrides = args.has('topics-with-overrides')
    const shown = topics.filter(({ name }) => !onlyOverrides || (configs.get(name) ?? []).length > 0)
    return shown.flatMap(topic => {
      const partitions = partitionsOf(topic)
      const title = columns({
        Topic: topic.name,
        TopicId: topic.id,
        PartitionCount: partitions.length,
        ReplicationFactor: partitions[0] === undefined ? 0 : replicationFactorOf(partitions[0]),
        Configs: (configs.get(topic.name) ?? []).map(entry => `${entry.name}=${entry.value}`),
      })
      return [title, ...(onlyOverrides ? [] : partitions.map(partitionLine))]
    })
  }
  return { run }
}

/**
 * Resolves with a function that returns a topic's partitions with their ELR and their reassignments. Call it after all
 * other requests: without a controller, its last one blocks the connection.
 */
async function describePartitions(client: Client, topics: readonly Topic[], terminal: Terminal) {
  const names = topics.map(({ name }) => name)
  const eligible = await client.retrying(() => readEligibleLeaders(client, names))

  // Like Kafka's tool, this works for a user who may describe only the topics.
  const reading = moving(client).catch(fallback([], ErrorCode.CLUSTER_AUTHORIZATION_FAILED))
  const survey = new Survey(client)
  const found = await survey.wait(reading, 'The controller does not respond, so reassignments are not shown.')
  for (const gap of survey.gaps) terminal.note(gap)
  const moves = new Map(found?.map(one => [nameOf(one), one]))
  return ({ partitions }: Topic): Described[] =>
    partitions.map(one => ({ ...one, ...eligible.get(nameOf(one)), move: moves.get(nameOf(one)) }))
}

/** The replicas that a reassignment is adding do not count. */
function replicationFactorOf({ replicas, move }: Described): number {
  return replicas.filter(id => !move?.adding.includes(id)).length
}

function partitionLine({ topic, partition, leader, replicas, isr, move, elr, lastKnownElr }: Described): string {
  return `\t${columns({
    Topic: topic,
    Partition: partition,
    Leader: leader ?? 'none',
    Replicas: replicas,
    Isr: isr,
    ...(move && { 'Adding Replicas': move.adding, 'Removing Replicas': move.removing }),
    Elr: elr ?? 'N/A',
    LastKnownElr: lastKnownElr ?? 'N/A',
  })}`
}

function columns(values: Readonly<Record<string, unknown>>): string {
  return Object.entries(values)
    .map(([label, value]) => `${label}: ${printable(String(value))}`)
    .join('\t')
}

function create(args: ToolArguments): ToolTask {
  const name = args.one('topic')
  if (name === undefined) throw usage('--create needs --topic')
  const numberOf = (option: string, max?: number): number | undefined =>
    args.has(option) ? positiveNumber(`--${option}`, args.one(option), max) : undefined
  const replicationFactor = numberOf('replication-factor', REPLICATION_FACTOR_MAX)
  const options = { partitions: numberOf('partitions'), replicationFactor, config: args.pairs('config') }
  const run: ToolTask['run'] = async (client, _, terminal) => {
    if (/[._]/.test(name)) await terminal.print([COLLISION_WARNING])
    try {
      const warning = await untilLed(client, name, await createTopic(client, name, options))
      return [`Created topic ${name}.`, ...(warning === null ? [] : [warning])].map(printable)
    } catch (error) {
      if (args.has('if-not-exists') && hasCode(error, ErrorCode.TOPIC_ALREADY_EXISTS)) return []
      throw error
    }
  }
  return { run }
}
