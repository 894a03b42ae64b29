/** Decides what a file is responsible for. The rest of a cluster is neither pruned nor exported. */
import { Place } from '../../base/place.js'
import { COPY_WRITER_OPTION } from '../../config/copy-writer.js'
import { brokerOptionOf, findOption } from '../../config/options.js'
import { MIN_ISR } from '../../config/replica-defaults.js'
import { validValue } from '../../config/values.js'
import { ownerOfRate, RATE_OPTIONS } from '../../planner/throttles.js'
import { STATE_OPTIONS } from '../transfer/broker-defaults.js'
import type { Ownership } from './file/ownership.js'
import type { Plan } from './plan.js'

export type ConfigScope = 'cluster' | 'topic' | 'group' | 'quota'

/** The names that Kafka Streams gives to its internal topics, and that serializers give to their subjects. */
const OF_STREAMS = /-(changelog|repartition|subscription-(registration|response)-topic)(-key|-value)?$/

function parsed(scope: ConfigScope, name: string, text: string | null) {
  if (scope === 'quota') return text === null ? null : { text }
  return validValue(name, scope === 'cluster' ? brokerOptionOf(name) : findOption(scope, name), text)
}

/** Writes a value as brokers describe it: 'compact,delete' for 'compact, delete'. */
export function normalValue(scope: ConfigScope, name: string, text: string): string {
  return parsed(scope, name, text)?.text ?? text
}

/** Whether the cluster or a tool has stored this config for itself, such as the throttle of a running move. */
export function isBookkeeping(scope: ConfigScope, name: string, value: string | null): boolean {
  const isFirstDefault = scope === 'cluster' && name === MIN_ISR && value === '1'
  const isClaim = RATE_OPTIONS.some(option => option === name) && ownerOfRate(value ?? undefined) !== null
  return (
    isFirstDefault ||
    isClaim ||
    name === COPY_WRITER_OPTION ||
    STATE_OPTIONS.includes(name) ||
    name.includes('.throttled.')
  )
}

/** Whether a file could have this config. One that no file can list, such as a plugin's or a secret, must stay. */
export function isManaged(scope: ConfigScope, name: string, value: string | null): boolean {
  return !isBookkeeping(scope, name, value) && parsed(scope, name, value) !== null
}

/**
 * Whether a topic or subject that the file lacks may be deleted. Programs create some for themselves, also under a
 * team's prefix. A prefix does not cover those, so a file must name each one.
 */
export function mayPrune({ notes }: Plan, owns: Ownership, section: 'topics' | 'schemas', name: string): boolean {
  if (!owns.has(section, name)) return false
  const isOfProgram = name.startsWith('_') || OF_STREAMS.test(name)
  if (!isOfProgram || owns.hasByName(section, name)) return true
  const text = `kept, because ${name.startsWith('_') ? 'tools use such names' : 'Kafka Streams uses such names'}`
  notes.push({
    place: new Place([section, name]),
    text: `${text}. To delete it, put its whole name into owns.${section}`,
  })
  return false
}
