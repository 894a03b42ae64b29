/** Reads and compares the configs of topics and groups. */
import { ErrorCode } from '#protocol/errors.js'
import { unique } from '../../../base/lists.js'
import { COPY_WRITER_OPTION } from '../../../config/copy-writer.js'
import { describeConfigs } from '../../../kafka-client/admin/configs.js'
import { refusal } from '../../../kafka-client/failure.js'
import { GONE, isKafka4, KINDS } from '../source/options.js'
import type { Reading } from './findings.js'

type Values = Readonly<Record<string, string>>

export interface LiveConfigs {
  /** The configs that are set on the topic or group itself, and not inherited. */
  readonly own: Values
  readonly all: Values
}

/** Reads topic or group configs. A failure marks the comparison as incomplete if `isNeeded(name)` is true. */
export async function readLiveConfigs(
  { client, findings }: Reading,
  kind: 'topic' | 'group',
  names: readonly string[],
  isNeeded: (name: string) => boolean,
): Promise<Map<string, LiveConfigs>> {
  const { resourceType, ownSource } = KINDS[kind]
  const found = new Map<string, LiveConfigs>()
  // Brokers before Kafka 4.0 have no group configs, and log an error for each request.
  if (kind === 'group' && !(await isKafka4(client))) return found
  for await (const result of describeConfigs(client, resourceType, names, null)) {
    const { resourceName: name, errorCode, configs } = result
    if (GONE.includes(errorCode)) continue
    const values = (list: typeof configs) =>
      Object.fromEntries(list.flatMap(one => (one.value === null ? [] : [[one.name, one.value]])))
    if (errorCode === ErrorCode.NONE) {
      found.set(name, { own: values(configs.filter(one => one.configSource === ownSource)), all: values(configs) })
    } else findings.unreadable('Configs', refusal(result, `${kind} '${name}'`), isNeeded(name))
  }
  return found
}

/**
 * Returns the names of the configs that differ. It compares effective values, because a restore or mirror may set a
 * config on the target topic that was only a default in the source.
 */
export function differingConfigs(wanted: Values, { own, all }: LiveConfigs, defaults: Values = {}): string[] {
  const names = unique([...Object.keys(wanted), ...Object.keys(own)])
  return names.filter(name => (wanted[name] ?? defaults[name]) !== all[name] && name !== COPY_WRITER_OPTION)
}
