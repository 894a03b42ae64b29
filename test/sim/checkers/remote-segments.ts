import { Reader } from '#protocol/reader.js'
import { readRecords } from '#protocol/records/reader.js'
import { PREFIX, SEGMENTS_TOPIC } from '../tiered-plan.js'
import type { World } from '../world.js'
import type { LoggedBatch } from './logs.js'

const STATES = ['copying', 'copied', 'deleting', 'deleted'] as const
type State = (typeof STATES)[number]

const SUFFIXES = ['log', 'indexes', 'rsm-manifest']

/** One attempt to copy a segment. */
export interface KnownSegment {
  readonly topic: string
  readonly topicId: string
  readonly partition: number
  readonly startOffset: number
  /** The offset after its last record. */
  readonly nextOffset: number
  /** The keys of its objects in the bucket; the first is that of its batches. */
  readonly keys: readonly string[]
  /** The partition of `__remote_log_metadata` with its records. */
  readonly home: number
  readonly changes: { readonly state: State; readonly batch: LoggedBatch }[]
}

/** The remote segments, determined only from the files of `__remote_log_metadata`, without the code of the broker. */
export class SegmentTruth {
  /** Called when a node writes the first record that calls a segment copied. */
  onCopied: (segment: KnownSegment) => void = () => {}
  /** A disaster may have lost records of the topic. As in Kafka, their segments are lost too. */
  isVoid = false
  readonly #world: World
  readonly #byId = new Map<string, KnownSegment>()
  readonly #read = new Set<string>()

  constructor(world: World) {
    this.#world = world
  }

  /** A node wrote a batch of a partition of the topic. */
  written(home: number, batch: LoggedBatch, bytes: Buffer, position: number): void {
    const key = `${home} ${batch.baseOffset} ${batch.leaderEpoch}`
    if (this.#read.has(key)) return
    this.#read.add(key)
    for (const { value } of readRecords(bytes, position)) this.#add(home, batch, Buffer.from(value!))
  }

  #add(home: number, batch: LoggedBatch, value: Buffer): void {
    const isNew = value[1] === 0
    const reader = new Reader(value, 3)
    const topic = reader.string(reader.unsignedVarint() - 1)
    const topicId = reader.uuid()
    const partition = reader.int32()
    reader.take(1)
    const id = reader.uuid()
    reader.take(1)
    if (isNew && !this.#byId.has(id)) {
      const startOffset = reader.int64()
      const nextOffset = reader.int64() + 1
      const keys = keysOf({ topic, topicId, partition, startOffset }, id)
      this.#byId.set(id, { topic, topicId, partition, startOffset, nextOffset, keys, home, changes: [] })
    }
    // An update ends with its state and with an empty list of tagged fields.
    const state = isNew ? 'copying' : STATES[value.at(-2)!]!
    const segment = this.#byId.get(id)
    if (segment === undefined) return
    this.#world.note('segments', `${segment.keys[0]} to ${segment.nextOffset}: ${state}`)
    const isFirst = segment.changes.every(change => change.state === 'copying')
    segment.changes.push({ state, batch })
    if (state === 'copied' && isFirst) this.onCopied(segment)
  }

  /** The segment that an object belongs to. */
  byKey(key: string): KnownSegment | undefined {
    const dot = key.lastIndexOf('.')
    const segment = this.#byId.get(key.slice(dot - 22, dot))
    return segment?.keys.includes(key) ? segment : undefined
  }

  /** The segments of a partition, in all states. */
  of(topicId: string, partition: number): KnownSegment[] {
    return [...this.#byId.values()].filter(each => each.topicId === topicId && each.partition === partition)
  }

  /**
   * A state only moves forward, so the last one counts that has a record in the log of the leader. Any log counts if
   * there is no leader, or if a fault has damaged its log: its files may then lack records until the repair has ended.
   */
  stateOf({ home, changes }: KnownSegment): State | undefined {
    const { logs, truth, nodes, damage } = this.#world
    const name = `${SEGMENTS_TOPIC}-${home}`
    const leaderId = truth.image.topics.partition(SEGMENTS_TOPIC, home)?.leader ?? -1
    const leader = damage.isScarred(leaderId, name) ? undefined : logs.log(leaderId, name)
    const holders = leader === undefined ? nodes.map(({ id }) => logs.log(id, name)) : [leader]
    const isThere = ({ baseOffset, leaderEpoch }: LoggedBatch) =>
      holders.some(log => log?.find(baseOffset)?.leaderEpoch === leaderEpoch)
    return STATES.findLast(state => changes.some(change => change.state === state && isThere(change.batch)))
  }
}

export function keysOf(
  { topic, topicId, partition, startOffset }: Pick<KnownSegment, 'topic' | 'topicId' | 'partition' | 'startOffset'>,
  id: string,
): string[] {
  const name = `${PREFIX}${topic}-${topicId}/${partition}/${String(startOffset).padStart(20, '0')}-${id}`
  return SUFFIXES.map(suffix => `${name}.${suffix}`)
}
