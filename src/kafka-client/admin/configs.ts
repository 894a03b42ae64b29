import { ErrorCode } from '#protocol/errors.js'
import { DescribeConfigs } from '#protocol/messages/describe-configs.js'
import { IncrementalAlterConfigs } from '#protocol/messages/incremental-alter-configs.js'
import type { ResponseOutputOf } from '#protocol/schema.js'
import { batches, sortedBy } from '../../base/lists.js'
import { topicOptions } from '../../config/topic-options.js'
import { withoutUnit } from '../../config/units.js'
import type { Client } from '../client.js'
import { checked, Failure, hasCode, suggestion, usage } from '../failure.js'
import type { Topic } from '../partitions.js'
import type { Transport } from '../transport.js'

export interface ConfigEntry {
  readonly name: string
  /** Null if the config is unset or secret. */
  readonly value: string | null
  /** Where the value is set: a ConfigTargetType, 'file' or 'default'. */
  readonly source: string
  readonly sensitive: boolean
}

/** A change to one option. A null value removes the option. */
export interface ConfigChange {
  readonly name: string
  readonly value: string | null
}

/** A topic, broker, group, quota entity or cluster whose options can be read and changed. */
export interface ConfigTarget {
  readonly subject: string
  /** The type and name of the resource. Quota entities have none. */
  readonly resource?: readonly [type: ConfigTargetType, name: string]
  /** The `ConfigEntry.source` of options that are set on this resource and not inherited. */
  readonly source: string
  read(): Promise<readonly ConfigEntry[]>
  change(changes: readonly ConfigChange[], validateOnly: boolean): Promise<unknown>
}

export type ConfigTargetType = keyof typeof RESOURCE_TYPES

export interface DocumentedEntry extends ConfigEntry {
  readonly isReadOnly: boolean
  readonly description: string | null
  /** The fallback values that this entry overrides (Kafka's synonyms), in order of precedence. */
  readonly overridden: readonly Omit<ConfigEntry, 'sensitive'>[]
}

export interface DocumentedResource extends ConfigTarget {
  readDocumented(): Promise<DocumentedEntry[]>
}

export const RESOURCE_TYPES = { topic: 2, broker: 4, cluster: 4, group: 32 } as const
const SOURCES: Readonly<Record<number, string>> = {
  1: 'topic',
  2: 'broker',
  3: 'cluster',
  4: 'file',
  5: 'default',
  8: 'group',
}
const Operation = { SET: 0, DELETE: 1 } as const
export const RESOURCES_PER_REQUEST = 500
const NO_STORE = /Tiered Storage functionality is disabled/
const STORE_HINT =
  'Start all nodes with remote.log.storage.system.enable=true and an object store, which for Ottla is ' +
  'remote.log.storage.url=s3://BUCKET/PREFIX or a folder.'
export const SECRET_NAME = /password|secret|jaas|\.key$/i

export function configResource(client: Client, source: ConfigTargetType, resourceName: string): DocumentedResource {
  const subject = source === 'cluster' ? 'the cluster' : `${source} ${resourceName}`
  const resource = { resourceType: RESOURCE_TYPES[source], resourceName }
  // Send requests about a broker to that broker, because only it knows its static config and can validate changes.
  const send: Client['toAny'] = (api, request) =>
    source === 'broker' ? client.toBroker(Number(resourceName), api, request) : client.toAny(api, request)
  const describe = async (inFull: boolean) => {
    const resources = [{ ...resource, configurationKeys: null }]
    const { results } = await send(DescribeConfigs, {
      resources,
      includeSynonyms: inFull,
      includeDocumentation: inFull,
    })
    return checked(results[0]!, subject)
  }
  return {
    subject,
    resource: [source, resourceName],
    source,
    read: async () => entriesOf(await describe(false)),
    readDocumented: async () => sortedBy((await describe(true)).configs.map(documented), ({ name }) => name),
    change: (changes, validateOnly) => {
      const request = alterRequest(source, resourceName, changes, validateOnly)
      return client.retrying(async () => checked((await send(IncrementalAlterConfigs, request)).responses[0]!, subject))
    },
  }
}

/** Changes options through the active controller. Unlike a broker, it cannot check the values of broker options. */
export async function changeAtController(
  client: Client,
  type: ConfigTargetType,
  name: string,
  changes: readonly ConfigChange[],
): Promise<void> {
  const request = alterRequest(type, name, changes, false)
  await client.toController(`${type} ${name}`.trim(), IncrementalAlterConfigs, request, ({ responses }) => responses)
}

function alterRequest(type: ConfigTargetType, name: string, changes: readonly ConfigChange[], validateOnly: boolean) {
  return { resources: [alterResource(type, name, changes)], validateOnly }
}

/** Builds one entry of IncrementalAlterConfigs. */
export function alterResource(type: ConfigTargetType, resourceName: string, changes: readonly ConfigChange[]) {
  const configs = changes.map(({ name, value }) => ({
    name,
    value,
    configOperation: value === null ? Operation.DELETE : Operation.SET,
  }))
  return { resourceType: RESOURCE_TYPES[type], resourceName, configs }
}

type Described = ResponseOutputOf<typeof DescribeConfigs>['results'][number]

function documented(config: Described['configs'][number]): DocumentedEntry {
  const { isSensitive: sensitive, synonyms } = config
  const settingOf = ({ name, value, source }: (typeof synonyms)[number]) => ({
    name,
    value: sensitive ? null : value,
    source: SOURCES[source] ?? 'unknown',
  })
  return {
    ...settingOf({ ...config, source: config.configSource }),
    sensitive,
    isReadOnly: config.readOnly,
    description: config.documentation || null,
    overridden: synonyms.slice(1).map(settingOf),
  }
}

function entriesOf({ configs }: Described): ConfigEntry[] {
  return sortedBy(configs, ({ name }) => name).map(({ name, value, configSource, isSensitive }) => ({
    name,
    value,
    source: SOURCES[configSource] ?? 'unknown',
    sensitive: isSensitive,
  }))
}

/** Reads the non-default options of each topic. The list is empty if the user may not read them. */
export async function topicConfigs(client: Client, topics: readonly Topic[], names: readonly string[] | null) {
  const all = await topicEntries(client, topics, names)
  return new Map(all.map(([topic, entries]) => [topic, entries.filter(({ source }) => source !== 'default')]))
}

/** Like `topicConfigs`, but also includes options that have their default value. */
export async function topicValues(
  client: Pick<Transport, 'toAny'>,
  topics: readonly Pick<Topic, 'name'>[],
  names: readonly string[],
) {
  const all = await topicEntries(client, topics, names)
  return new Map(all.map(([topic, entries]) => [topic, new Map(entries.map(({ name, value }) => [name, value]))]))
}

async function topicEntries(
  client: Pick<Transport, 'toAny'>,
  topics: readonly Pick<Topic, 'name'>[],
  configurationKeys: readonly string[] | null,
) {
  const found: [topic: string, entries: readonly ConfigEntry[]][] = []
  const names = topics.map(({ name }) => name)
  for await (const result of describeConfigs(client, RESOURCE_TYPES.topic, names, configurationKeys)) {
    found.push([result.resourceName, entriesOf(result)])
  }
  return found
}

/** Describes any number of resources of one type, with one request at a time. The caller checks the error codes. */
export async function* describeConfigs(
  sender: Pick<Transport, 'toAny'>,
  resourceType: number,
  names: readonly string[],
  configurationKeys: readonly string[] | null,
): AsyncGenerator<Described> {
  for (const some of batches(names, RESOURCES_PER_REQUEST)) {
    const resources = some.map(resourceName => ({ resourceType, resourceName, configurationKeys }))
    yield* (await sender.toAny(DescribeConfigs, { resources })).results
  }
}

/** Parses a retention option. Returns null for no limit, written as -1 or as the largest 64-bit number. */
export function parseRetentionLimit(text: string | null | undefined): number | null {
  const limit = Number(text ?? -1)
  return limit >= 0 && limit <= Number.MAX_SAFE_INTEGER ? limit : null
}

/** Converts a value with a unit to the plain number that brokers expect: 604800000 for retention.ms=7d. */
export function toPlainValue(name: string, text: string): string {
  const converted = withoutUnit(name, text)
  if (!converted.ok) throw usage(converted.message)
  return converted.text
}

export function mayDeleteRecords({
  name,
  previous,
  value,
}: ConfigChange & { readonly previous: string | null }): boolean {
  if (/^(log\.)?cleanup\.policy$/.test(name)) return value !== previous
  if (name === 'remote.storage.enable') return previous === 'true' && value?.trim().toLowerCase() !== 'true'
  if (!/^(log\.)?retention\.(ms|bytes)$/.test(name)) return false
  return value === null || (parseRetentionLimit(value) ?? Infinity) < (parseRetentionLimit(previous) ?? Infinity)
}

/** Adds a hint to a broker's INVALID_CONFIG error, such as the likely name of a misspelled topic option. */
export function withOptionHint(error: unknown, changes: readonly ConfigChange[]): unknown {
  if (!hasCode(error, ErrorCode.INVALID_CONFIG)) return error
  const { message } = error as Failure
  if (NO_STORE.test(message)) return new Failure(`${message} ${STORE_HINT}`)
  const known = Object.keys(topicOptions)
  const unknown = changes.find(({ name }) => !known.includes(name) && message.includes(name))
  return unknown === undefined ? error : new Failure(message.replace(/\.$/, '') + suggestion(unknown.name, known))
}
