import { ErrorCode } from '#protocol/errors.js'
import { DescribeConfigs } from '#protocol/messages/describe-configs.js'
import { IncrementalAlterConfigs } from '#protocol/messages/incremental-alter-configs.js'
import type { ResponseOutputOf } from '#protocol/schema.js'
import type { Client } from '../../admin/client.js'
import { checked, Failure, hasCode, missing, suggestion, usage } from '../../admin/failure.js'
import { sortedBy } from '../../admin/lists.js'
import { getTopics, type Topic } from '../../admin/partitions.js'
import { topicOptions } from '../../config/topic-options.js'
import { type QuotaOwner, quotaResource } from './quotas.js'
import type { Session } from './session.js'
import { counted, table } from './table.js'

interface ResourceOptions extends QuotaOwner {
  readonly topic?: string
  readonly broker?: number
  readonly cluster?: boolean
  readonly group?: string
  readonly all?: boolean
  readonly dryRun?: boolean
}

export interface ConfigEntry {
  readonly name: string
  readonly value: string | null
  readonly source: string
  readonly sensitive: boolean
}

/** A null value removes the option. */
export interface ConfigChange {
  readonly name: string
  readonly value: string | null
}

/** Something that has options. */
export interface ConfigResource {
  readonly subject: string
  /** The source of the entries that are set for this resource itself. */
  readonly source: string
  read(): Promise<readonly ConfigEntry[]>
  change(changes: readonly ConfigChange[], validateOnly: boolean): Promise<unknown>
}

const RESOURCE_TYPES = { topic: 2, broker: 4, cluster: 4, group: 32 } as const
const SOURCES: Readonly<Record<number, string>> = {
  1: 'topic',
  2: 'broker',
  3: 'cluster',
  4: 'file',
  5: 'default',
  8: 'group',
}
const Operation = { SET: 0, DELETE: 1 } as const
const TOPICS_PER_REQUEST = 500
const SECRET_NAME = /password|secret|jaas|\.key$/i
const HIDDEN = '(hidden)'

export async function list(session: Session, options: ResourceOptions, names: readonly string[]): Promise<void> {
  const entries = await (await resourceOf(session.client, options)).read()
  const known = entries.map(({ name }) => name)
  for (const name of names) if (!known.includes(name)) throw missing('option', name, known)
  const rows = entries.filter(({ name, source }) =>
    names.length > 0 ? names.includes(name) : options.all || source !== 'default',
  )
  await session.showTable(rows, {
    NAME: row => row.name,
    SOURCE: row => row.source,
    VALUE: row => (row.sensitive ? HIDDEN : row.value),
  })
}

export function set(session: Session, options: ResourceOptions, pairs: readonly string[]): Promise<void> {
  const changes = pairs.map((text, index) => {
    const at = text.indexOf('=')
    // The text may be part of a password, so the message does not quote it.
    if (at <= 0) throw usage(`argument ${index + 1}: allowed is name=value`)
    return { name: text.slice(0, at), value: text.slice(at + 1) }
  })
  return change(session, options, changes)
}

export function unset(session: Session, options: ResourceOptions, names: readonly string[]): Promise<void> {
  const changes = names.map(name => ({ name, value: null }))
  return change(session, options, changes)
}

async function change(session: Session, options: ResourceOptions, changes: readonly ConfigChange[]): Promise<void> {
  const resource = await resourceOf(session.client, options)
  const entries = new Map((await resource.read()).map(entry => [entry.name, entry]))
  await resource.change(changes, true).catch(error => {
    throw options.topic === undefined ? error : withOptionHint(error, changes)
  })
  const rows = changes.map(({ name, value }) => {
    const entry = entries.get(name)
    // Topics and groups list all options that they have.
    if (entry === undefined && (options.topic ?? options.group)) throw missing('option', name, entries.keys())
    const isSecret = entry?.sensitive ?? SECRET_NAME.test(name)
    return { name, previous: entry?.value ?? null, value: isSecret && value !== null ? HIDDEN : value }
  })
  if (options.cluster || options.broker !== undefined) await warnOfUnknown(session, changes)
  const lines = table(rows, { NAME: row => row.name, PREVIOUS: row => row.previous, VALUE: row => row.value })
  const what = `${counted(rows.length, 'option')} of ${resource.subject}`
  const mayDelete = rows.some(
    row => (row.value !== null || entries.get(row.name)?.source === resource.source) && mayDeleteRecords(row),
  )
  const action = `change ${what}${mayDelete ? ', which may delete records' : ''}`
  if ((mayDelete || options.dryRun) && !(await session.confirm(action, rows, lines))) return
  await resource.change(changes, false)
  await session.show(rows, [...lines, `Changed ${what}.`])
}

function mayDeleteRecords({ name, previous, value }: ConfigChange & { readonly previous: string | null }): boolean {
  if (/^(log\.)?cleanup\.policy$/.test(name)) return value !== previous
  if (!/^(log\.)?retention\.(ms|bytes)$/.test(name)) return false
  const limitOf = (text: string | null) => (text === null || Number(text) < 0 ? Infinity : Number(text))
  return value === null || limitOf(value) < limitOf(previous)
}

/** Brokers store options of any name, because plugins may read them. */
async function warnOfUnknown({ client, terminal }: Session, changes: readonly ConfigChange[]): Promise<void> {
  const { brokers } = await client.metadata([])
  const known = (await configResource(client, 'broker', String(brokers[0]?.nodeId)).read()).map(({ name }) => name)
  for (const { name } of changes) {
    if (known.includes(name.replace(/^listener\.name\.[^.]+\.([^.]+\.(?=sasl\.|connections\.))?/, ''))) continue
    terminal.note(`Warning: the brokers know no option '${name}'${suggestion(name, known)}`)
  }
}

/** Adds the closest name to a broker's complaint about an unknown option of a topic. */
export function withOptionHint(error: unknown, changes: readonly ConfigChange[]): unknown {
  if (!hasCode(error, ErrorCode.INVALID_CONFIG)) return error
  const { message } = error as Failure
  const known = Object.keys(topicOptions)
  const unknown = changes.find(({ name }) => !known.includes(name) && message.includes(name))
  return unknown === undefined ? error : new Failure(message.replace(/\.$/, '') + suggestion(unknown.name, known))
}

async function resourceOf(client: Client, options: ResourceOptions): Promise<ConfigResource> {
  const { topic, broker, cluster, group } = options
  if ([topic, broker, cluster, group, options.user ?? options.client].filter(one => one !== undefined).length !== 1) {
    throw usage('choose one of --topic, --broker, --cluster and --group, or --user and --client for quotas')
  }
  if (topic !== undefined) {
    await getTopics(client, [topic])
    return configResource(client, 'topic', topic)
  }
  if (broker !== undefined) {
    const ids = (await client.metadata([])).brokers.map(({ nodeId }) => nodeId)
    if (!ids.includes(broker)) throw new Failure(`broker ${broker} is not running; these are: ${ids.join(', ')}`)
    return configResource(client, 'broker', String(broker))
  }
  if (group !== undefined) return configResource(client, 'group', group)
  return cluster ? configResource(client, 'cluster', '') : quotaResource(client, options)
}

function configResource(client: Client, source: keyof typeof RESOURCE_TYPES, resourceName: string): ConfigResource {
  const subject = source === 'cluster' ? 'the cluster' : `${source} ${resourceName}`
  const resource = { resourceType: RESOURCE_TYPES[source], resourceName }
  // Only a broker itself knows its file, and can check its new options.
  const send: Client['toAny'] = (api, request) =>
    source === 'broker' ? client.toBroker(Number(resourceName), api, request) : client.toAny(api, request)
  return {
    subject,
    source,
    read: async () => {
      const { results } = await send(DescribeConfigs, { resources: [{ ...resource, configurationKeys: null }] })
      return entriesOf(checked(results[0]!, subject))
    },
    change: (changes, validateOnly) => {
      const configs = changes.map(one => ({
        ...one,
        configOperation: one.value === null ? Operation.DELETE : Operation.SET,
      }))
      const request = { resources: [{ ...resource, configs }], validateOnly }
      return client.retrying(async () => checked((await send(IncrementalAlterConfigs, request)).responses[0]!, subject))
    },
  }
}

function entriesOf({ configs }: ResponseOutputOf<typeof DescribeConfigs>['results'][number]): ConfigEntry[] {
  return sortedBy(configs, ({ name }) => name).map(({ name, value, configSource, isSensitive }) => ({
    name,
    value,
    source: SOURCES[configSource] ?? 'unknown',
    sensitive: isSensitive,
  }))
}

/** The options without default values, by topic. A topic whose options the user may not read has none. */
export async function topicConfigs(
  client: Client,
  topics: readonly Topic[],
  configurationKeys: readonly string[] | null,
) {
  const configs = new Map<string, readonly ConfigEntry[]>()
  for (let at = 0; at < topics.length; at += TOPICS_PER_REQUEST) {
    const resources = topics
      .slice(at, at + TOPICS_PER_REQUEST)
      .map(({ name }) => ({ resourceType: RESOURCE_TYPES.topic, resourceName: name, configurationKeys }))
    for (const result of (await client.toAny(DescribeConfigs, { resources })).results) {
      const entries = entriesOf(result).filter(({ source }) => source !== 'default')
      configs.set(result.resourceName, entries)
    }
  }
  return configs
}
