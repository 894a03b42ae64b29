/** Reads and changes the options that make a topic tiered. */
import { withoutUnit } from '../../config/units.js'
import type { Client } from '../client.js'
import { usage } from '../failure.js'
import type { Topic } from '../partitions.js'
import { type ConfigChange, parseRetentionLimit, topicValues } from './configs.js'

/** Retention by time and by bytes per partition. Null means no limit. */
export interface RetentionLimits {
  readonly ms: number | null
  readonly bytes: number | null
}

export interface TopicTiering {
  /** The retention of local and remote records together. */
  readonly total: RetentionLimits
  readonly local: RetentionLimits
  readonly isCopyDisabled: boolean
  /** Whether `remote.copy.lag.*` delays the upload of closed segments. */
  readonly hasCopyLag: boolean
  readonly segmentBytes: number
}

const ENABLE = 'remote.storage.enable'
const DELETE_ON_DISABLE = 'remote.log.delete.on.disable'
const NAMES = [
  ENABLE,
  'cleanup.policy',
  'retention.ms',
  'retention.bytes',
  'local.retention.ms',
  'local.retention.bytes',
  'remote.log.copy.disable',
  'remote.copy.lag.ms',
  'remote.copy.lag.bytes',
  'segment.bytes',
]
const AS_TOTAL = '-2'

/** The changes that disable tiering. Brokers require remote.log.delete.on.disable in the same request. */
export const TURN_OFF: readonly ConfigChange[] = [
  { name: ENABLE, value: 'false' },
  { name: DELETE_ON_DISABLE, value: 'true' },
]

/** Reads the settings of the tiered topics among `topics`. Topics with unreadable options are left out. */
export async function tieredTopics(client: Client, topics: readonly Pick<Topic, 'name'>[]) {
  const tiered = new Map<string, TopicTiering>()
  for (const [name, values] of await topicValues(client, topics, NAMES)) {
    const tiering = parseTiering(values)
    if (tiering !== null) tiered.set(name, tiering)
  }
  return tiered
}

/** Extracts the tiering settings from a topic's options. Returns null if the topic is not tiered. */
export function parseTiering(values: ReadonlyMap<string, string | null>): TopicTiering | null {
  if (values.get(ENABLE) !== 'true') return null
  // With an empty cleanup.policy, remote records never expire.
  const isDeleted = values.get('cleanup.policy') !== ''
  const totalOf = (unit: string) => (isDeleted ? parseRetentionLimit(values.get(`retention.${unit}`)) : null)
  const localOf = (unit: string) => {
    const text = values.get(`local.retention.${unit}`) ?? AS_TOTAL
    return parseRetentionLimit(text === AS_TOTAL ? values.get(`retention.${unit}`) : text)
  }
  return {
    total: { ms: totalOf('ms'), bytes: totalOf('bytes') },
    local: { ms: localOf('ms'), bytes: localOf('bytes') },
    isCopyDisabled: values.get('remote.log.copy.disable') === 'true',
    hasCopyLag: ['ms', 'bytes'].every(unit => (values.get(`remote.copy.lag.${unit}`) ?? '0') !== '0'),
    segmentBytes: Number(values.get('segment.bytes')),
  }
}

/** Whether records leave the local disks before they expire. */
export function savesSpace({ local, total }: TopicTiering): boolean {
  return (['ms', 'bytes'] as const).some(unit => (local[unit] ?? Infinity) < (total[unit] ?? Infinity))
}

/** Converts a time such as 1h to local.retention.ms, or a size such as 10GiB to local.retention.bytes. */
function parseLocalRetention(text: string): { readonly name: string; readonly value: string } {
  const name = /B$|^[\d.]+ ?[kgt]$/i.test(text.trim()) ? 'local.retention.bytes' : 'local.retention.ms'
  const converted = withoutUnit(name, text)
  if (!converted.ok) throw usage(converted.message)
  if (converted.text !== text) return { name, value: converted.text }
  throw usage(`the local retention '${text}' needs a unit: give a time such as 1h, or a size such as 10GiB`)
}

/** The options that make a topic tiered. `localRetentions` has at most one time and one size. */
export function tierOptions(localRetentions: readonly string[]) {
  const limits = localRetentions.map(parseLocalRetention)
  if (new Set(limits.map(({ name }) => name)).size === limits.length)
    return [{ name: ENABLE, value: 'true' }, ...limits]
  throw usage('the local retention may have one time and one size')
}

/** Builds the changes that enable tiering on a topic and unset a leftover remote.log.delete.on.disable. */
export function turnOn(localRetentions: readonly string[], isTiered: boolean): ConfigChange[] {
  return [...tierOptions(localRetentions), ...(isTiered ? [] : [{ name: DELETE_ON_DISABLE, value: null }])]
}
