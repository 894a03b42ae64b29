import { ErrorCode } from '#protocol/errors.js'
import { AUTHORIZER_OPTIONS } from '../../config/authorizer.js'
import { REMOTE_METADATA_TOPIC, REMOTE_METADATA_WARNING } from '../../config/tiering/tiering-settings.js'
import { type ConfigWarning, readConfigWarnings } from '../../kafka-client/admin/config-warnings.js'
import {
  type ConfigChange,
  type ConfigTarget,
  configResource,
  mayDeleteRecords,
  SECRET_NAME,
  toPlainValue,
  withOptionHint,
} from '../../kafka-client/admin/configs.js'
import { type QuotaOwner, quotaResource } from '../../kafka-client/admin/quotas.js'
import { Survey } from '../../kafka-client/admin/survey.js'
import type { Client } from '../../kafka-client/client.js'
import { Failure, hasCode, missing, suggestion, usage } from '../../kafka-client/failure.js'
import { getTopics } from '../../kafka-client/partitions.js'
import type { AdminSession } from './session.js'
import { type Columns, counted, table } from './table.js'

interface ResourceOptions extends QuotaOwner {
  readonly topic?: string
  readonly broker?: number
  readonly cluster?: boolean
  readonly group?: string
  readonly all?: boolean
  readonly dryRun?: boolean
}

type Warnings = ReadonlyMap<string, ConfigWarning>
type Session = Pick<AdminSession, 'client' | 'terminal'>

const HIDDEN = '(hidden)'

export async function list(session: AdminSession, options: ResourceOptions, names: readonly string[]): Promise<void> {
  const resource = await findResource(session.client, options)
  const entries = await resource.read()
  const known = entries.map(({ name }) => name)
  for (const name of names) if (!known.includes(name)) throw missing('config', name, known)
  const rows = entries.filter(({ name, source }) =>
    names.length > 0 ? names.includes(name) : options.all || source !== 'default',
  )
  const warnings = await findWarnings(session, resource, rows)
  // Do not warn about defaults. With --all, many of them have no effect, and the table already marks those.
  for (const { name, source } of rows) {
    if (source !== 'default' && warnings.has(name)) session.terminal.note(`Warning: ${warnings.get(name)!.text}`)
  }
  await session.showTable(withWarnings(rows, warnings), {
    NAME: 'name',
    SOURCE: 'source',
    VALUE: row => (row.sensitive ? HIDDEN : row.value),
    ...noteColumn(warnings),
  })
}

async function findWarnings(
  { client, terminal }: Session,
  { resource }: ConfigTarget,
  settings: readonly (ConfigChange & { readonly source: string })[],
): Promise<Warnings> {
  if (resource === undefined) return new Map()
  const survey = new Survey(client)
  const warnings = await readConfigWarnings(survey, ...resource, settings)
  for (const gap of survey.gaps) terminal.note(`Warning: ${gap} It may ignore or override these configs.`)
  return warnings
}

function withWarnings<Row extends { readonly name: string }>(rows: readonly Row[], warnings: Warnings): Row[] {
  return rows.map(row => (warnings.has(row.name) ? { ...row, warning: warnings.get(row.name)!.text } : row))
}

function noteColumn(warnings: Warnings): Columns<{ readonly name: string }> {
  return warnings.size === 0 ? {} : { NOTE: ({ name }) => warnings.get(name)?.kind ?? null }
}

export function set(session: AdminSession, options: ResourceOptions, pairs: readonly string[]): Promise<void> {
  const changes = pairs.map((text, index) => {
    const at = text.indexOf('=')
    // The text may be part of a password, so the message does not quote it.
    if (at <= 0) throw usage(`argument ${index + 1}: allowed is name=value`)
    const name = text.slice(0, at)
    return { name, value: toPlainValue(name, text.slice(at + 1)) }
  })
  return change(session, options, changes)
}

export function unset(session: AdminSession, options: ResourceOptions, names: readonly string[]): Promise<void> {
  const changes = names.map(name => ({ name, value: null }))
  return change(session, options, changes)
}

async function change(
  session: AdminSession,
  options: ResourceOptions,
  changes: readonly ConfigChange[],
): Promise<void> {
  const resource = await findResource(session.client, options)
  // Validate the change before reading the current values. If the user may neither alter nor describe configs, the
  // audit log then records the refused change, and not just a refused read.
  await resource.change(changes, true).catch(error => {
    throw options.topic === undefined ? error : withOptionHint(error, changes)
  })
  const entries = new Map((await resource.read()).map(entry => [entry.name, entry]))
  const changed = changes.map(({ name, value }) => {
    const entry = entries.get(name)
    // Brokers have checked the names to set, which include unlisted internal options. They accept any name to unset.
    const isUnknown = entry === undefined && value === null
    if (isUnknown && (options.topic ?? options.group)) throw missing('config', name, entries.keys())
    const isSecret = entry?.sensitive ?? SECRET_NAME.test(name)
    return { name, previous: entry?.value ?? null, value: isSecret && value !== null ? HIDDEN : value }
  })
  const warnings = await warnOfChanges(session, resource, changes)
  const rows = withWarnings(changed, warnings)
  const lines = table(rows, { NAME: 'name', PREVIOUS: 'previous', VALUE: 'value', ...noteColumn(warnings) })
  const what = `${counted(rows.length, 'config')} of ${resource.subject}`
  const mayDelete = rows.some(
    row => (row.value !== null || entries.get(row.name)?.source === resource.source) && mayDeleteRecords(row),
  )
  if (mayDelete && options.topic === REMOTE_METADATA_TOPIC) session.terminal.note(`Warning: ${REMOTE_METADATA_WARNING}`)
  const action = `change ${what}${mayDelete ? ', which may delete records' : ''}`
  if ((mayDelete || options.dryRun) && !(await session.confirm(action, rows, lines))) return
  await resource.change(changes, false)
  const ignored = [...warnings].filter(([, { kind }]) => kind === 'no effect').map(([name]) => name)
  const but =
    ignored.length === 0 ? '' : `, but ${ignored.join(', ')} ${ignored.length === 1 ? 'has' : 'have'} no effect`
  await session.show(rows, [...lines, `Changed ${what}${but}.`])
}

/** Warns about the changes that are unknown to the brokers, have no effect, or are overridden. */
export async function warnOfChanges(
  session: Session,
  resource: ConfigTarget,
  changes: readonly ConfigChange[],
): Promise<Warnings> {
  const isOfBrokers = resource.source === 'cluster' || resource.source === 'broker'
  const unknown = isOfBrokers ? await warnOfUnknown(session, resource, changes) : []
  const settings = changes.filter(({ value }) => value !== null).map(one => ({ ...one, source: resource.source }))
  const warnings = await findWarnings(session, resource, settings)
  for (const [name, { text }] of warnings) if (!unknown.includes(name)) session.terminal.note(`Warning: ${text}`)
  return warnings
}

/**
 * Warns about option names that the brokers do not know. Brokers accept any name, because a plugin may read it. A name
 * missing from DescribeConfigs may still be an internal option, so we ask the broker to validate the value '?' for it.
 * If the broker refuses that value, it knows the option. Returns the unknown names.
 */
async function warnOfUnknown(
  { client, terminal }: Session,
  resource: ConfigTarget,
  changes: readonly ConfigChange[],
): Promise<string[]> {
  const unknown: string[] = []
  const { brokers } = await client.metadata([])
  const known = (await configResource(client, 'broker', String(brokers[0]?.nodeId)).read()).map(({ name }) => name)
  for (const { name } of changes) {
    // Brokers neither list nor validate the options of the authorizer.
    if (AUTHORIZER_OPTIONS.includes(name)) continue
    if (known.includes(name.replace(/^listener\.name\.[^.]+\.([^.]+\.(?=sasl\.|connections\.))?/, ''))) continue
    const isChecked = await resource.change([{ name, value: '?' }], true).then(
      () => false,
      error => hasCode(error, ErrorCode.INVALID_REQUEST, ErrorCode.INVALID_CONFIG),
    )
    if (isChecked) continue
    terminal.note(`Warning: the brokers know no config '${name}'${suggestion(name, known)}`)
    unknown.push(name)
  }
  return unknown
}

export async function findResource(client: Client, options: ResourceOptions): Promise<ConfigTarget> {
  const { topic, broker, cluster, group } = options
  const chosen = [topic, broker, cluster, group, options.user ?? options.client, options.ip]
  if (chosen.filter(one => one !== undefined).length !== 1) {
    throw usage('choose one of --topic, --broker, --cluster and --group, or for quotas --ip, or --user and --client')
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
