/**
 * The timestamp of the test records, which both brokers accept. Any other timestamp in a script must differ from `NOW`
 * by whole hours. A recording uses this rule to recognize timestamps, and stores them relative to `NOW`.
 */
export { NOW } from '../../support/guarded-requests.js'

/** One step of the script: one line of JSON for `kafka ask`. */
export interface Step {
  readonly about?: string
  readonly api?: string
  readonly version?: number
  readonly request?: object
  readonly on?: string
  /** On the secured brokers: the user who logs in with PLAIN. By default the super user admin; '' for no login. */
  readonly user?: string
  /** On the secured brokers: sends to the controller listener. */
  readonly controller?: boolean
  readonly client?: string
  readonly nowait?: boolean
  readonly wait?: number
  readonly save?: Readonly<Record<string, string>>
  readonly ignore?: readonly string[]
  readonly sort?: readonly string[]
  readonly batches?: boolean
  /** With `batches`: compares only the aborted transactions that have a batch in the response. */
  readonly applied?: boolean
  /** With `within`, in ms, it is a difference if a broker does not reach the value, even if both answer the same. */
  readonly retry?: { readonly pointer: string; readonly until: unknown; readonly within?: number }
  readonly sleep?: number
  readonly close?: string
  readonly receive?: string
  readonly raw?: string
}

/**
 * Fields that differ between any two clusters, so they are not compared. `*` matches any index, and a plain name
 * matches the field anywhere.
 */
const IDENTITIES: readonly string[] = [
  'host',
  'port',
  'clusterId',
  'topicId',
  'throttleTimeMs',
  'memberId',
  'leader',
  'finalizedFeaturesEpoch',
]

/** A request. Ignores the fields that differ between any two clusters. */
export function ask(api: string, version: number, request: object = {}, more: Step = {}): Step {
  return { api, version, request, ...more, ignore: [...IDENTITIES, ...(more.ignore ?? [])] }
}

/** The same request in several versions. */
export function inVersions(from: number, to: number, make: (version: number) => Step | readonly Step[]): Step[] {
  const steps: Step[] = []
  for (let version = from; version <= to; version++) steps.push(...[make(version)].flat())
  return steps
}

/**
 * Waits until both brokers lead these partitions. A busy Kafka leads a partition shortly after it reports the topic.
 */
export function untilLed(topic: string, partitions = 1): Step[] {
  return Array.from({ length: partitions }, (_, partitionIndex) =>
    ask(
      'ListOffsets',
      5,
      { topics: [{ name: topic, partitions: [{ partitionIndex, timestamp: -1 }] }] },
      { retry: { pointer: '/topics/0/partitions/0/errorCode', until: 0 } },
    ),
  )
}

/** The part of a step that repeats it until a field of its response has a value. */
export const retryUntil = (pointer: string, value: unknown): Step => ({ retry: { pointer, until: value } })

/**
 * Counters for the dummy ACLs and group configs that a script writes to find out when its earlier changes have taken
 * effect. `script` resets the counters, so that one script does not depend on another.
 */
export const markers = { acl: 0, streams: 0 }
