/** Reads and compares the options of topics and groups. */

import { ErrorCode } from '#protocol/errors.js'
import { DescribeConfigs } from '#protocol/messages/describe-configs.js'
import { batches, unique } from '../../../base/lists.js'
import { COPY_WRITER_OPTION } from '../../../config/copy-writer.js'
import { refusal } from '../../../kafka-client/failure.js'
import type { Context } from './findings.js'

type Values = Readonly<Record<string, string>>

export interface LiveOptions {
  /** The options that are set on the topic or group itself, and not inherited. */
  readonly own: Values
  readonly all: Values
}

export const RESOURCES = { topic: { resourceType: 2, source: 1 }, group: { resourceType: 32, source: 8 } } as const
const RESOURCES_PER_REQUEST = 500
/** The errors that mean "no options". Kafka before 4.0 answers INVALID_REQUEST for groups. */
const ABSENT: readonly number[] = [
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  ErrorCode.GROUP_ID_NOT_FOUND,
  ErrorCode.INVALID_REQUEST,
]

/** Reads topic or group options. A failure marks the comparison as incomplete if `isNeeded(name)` is true. */
export async function readLiveOptions(
  { client, findings }: Context,
  kind: keyof typeof RESOURCES,
  names: readonly string[],
  isNeeded: (name: string) => boolean,
): Promise<Map<string, LiveOptions>> {
  const { resourceType, source } = RESOURCES[kind]
  const found = new Map<string, LiveOptions>()
  for (const some of batches(names, RESOURCES_PER_REQUEST)) {
    const resources = some.map(resourceName => ({ resourceType, resourceName, configurationKeys: null }))
    for (const result of (await client.toAny(DescribeConfigs, { resources })).results) {
      const { resourceName: name, errorCode, configs } = result
      if (ABSENT.includes(errorCode)) continue
      const values = (list: typeof configs) =>
        Object.fromEntries(list.flatMap(one => (one.value === null ? [] : [[one.name, one.value]])))
      if (errorCode === ErrorCode.NONE) {
        found.set(name, { own: values(configs.filter(one => one.configSource === source)), all: values(configs) })
      } else findings.unreadable('Options', refusal(result, `${kind} '${name}'`), isNeeded(name))
    }
  }
  return found
}

/** Lists the options that differ. Compares effective values, since a restore may pin a default on the topic. */
export function optionDifferences(saved: Values, { own, all }: LiveOptions): string[] {
  return unique([...Object.keys(saved), ...Object.keys(own)])
    .filter(name => saved[name] !== all[name] && name !== COPY_WRITER_OPTION)
    .map(name => `${name} is ${saved[name] ?? 'not set'} in the backup, and ${all[name] ?? 'not set'} in the cluster`)
}
