import type { SeededRandom } from '../../support/random.js'
import type { SimBucket } from '../bucket.js'
import type { SimProcess } from '../process.js'
import { RECREATED_TOPIC, type TieredPlan } from '../tiered-plan.js'
import type { World } from '../world.js'
import { Violation } from './history.js'
import { type KnownSegment, keysOf, type SegmentTruth } from './remote-segments.js'

/** The clock of a node differs from that of the store by at most this much, ms. */
const SKEW_MS = 1100

/** Watches what nodes remove from the bucket, and what they leave in it. It also adds objects of its own. */
export class ObjectChecker {
  readonly #world: World
  readonly #plan: TieredPlan
  readonly #bucket: SimBucket
  readonly #segments: SegmentTruth
  readonly #random: SeededRandom
  /** The keys of objects and uploads that are not the cluster's. */
  readonly #foreign = new Set<string>()
  /** The keys of objects and uploads that look like the cluster's, but belong to no segment, with the segment that each imitates. */
  readonly #orphans = new Map<string, KnownSegment>()
  /** Who has removed an object, by key. */
  readonly #removers = new Map<string, string>()

  constructor(world: World, plan: TieredPlan, bucket: SimBucket, segments: SegmentTruth) {
    this.#world = world
    this.#plan = plan
    this.#bucket = bucket
    this.#segments = segments
    this.#random = world.randomOf('objects')
    bucket.events.removing = (process, key, { modifiedMs }) => this.#removing(process, key, modifiedMs)
    bucket.events.aborting = (process, { key, startedMs }) => {
      world.coverage.count('sweep: unfinished upload removed')
      this.#expectOwnAndOld(process, key, startedMs)
    }
  }

  /** Adds an orphan next to a segment, and foreign things that resemble it, as objects and as unfinished uploads. */
  #plant(segment: KnownSegment): void {
    const key = keysOf(segment, this.#random.uuid())[0]!
    const foreign = [
      key.replace('/', '2/'),
      key.replace('/', '/nested/'),
      `${key}.copy`,
      // Another cluster has the same prefix.
      key.replace(segment.topicId, this.#random.uuid()),
    ]
    this.#orphans.set(key, segment)
    for (const each of foreign) this.#foreign.add(each)
    for (const each of [key, ...foreign]) {
      this.#bucket.write(each, Buffer.from('planted'))
      this.#bucket.begin(each)
    }
  }

  #removing(process: SimProcess, key: string, modifiedMs: number): void {
    this.#expectOwnAndOld(process, key, modifiedMs)
    this.#removers.set(key, process.name)
    const segment = this.#segments.byKey(key)
    const state = segment && this.#segments.stateOf(segment)
    if (state === undefined || state === 'deleted') this.#world.coverage.count('sweep: orphan removed')
    if (state !== 'copied' || !this.#exists(segment!) || this.#segments.isVoid) return
    throw new Violation(`live objects stay: ${process.name} removes ${key}, whose segment is readable`)
  }

  #expectOwnAndOld({ name }: SimProcess, key: string, sinceMs: number): void {
    if (this.#foreign.has(key)) throw new Violation(`live objects stay: ${name} removes ${key}, which is foreign`)
    const ageMs = this.#bucket.wallTime - sinceMs
    if (!this.#orphans.has(key) || ageMs + SKEW_MS >= this.#plan.sweepAgeMs) return
    throw new Violation(`live objects stay: ${name} removes ${key}, which is only ${ageMs} ms old`)
  }

  #exists({ topicId }: KnownSegment): boolean {
    return this.#world.truth.image.topics.byId(topicId) !== undefined
  }

  /** A node says that a copy is complete. */
  copied(segment: KnownSegment): void {
    const isDue = this.#orphans.size === 0 || (this.#orphans.size < 3 && this.#random.below(20) === 0)
    if (isDue && segment.topic !== RECREATED_TOPIC) this.#plant(segment)
    const missing = segment.keys.find(key => !this.#bucket.objects.has(key))
    if (missing === undefined || !this.#exists(segment) || this.#segments.isVoid) return
    const remover = this.#removers.get(missing)
    if (remover !== undefined) throw new Violation(`live objects stay: ${remover} removed ${missing} during its copy`)
    throw new Violation(`local segments wait for their copy: a copy is called complete without ${missing}`)
  }

  /** Returns something that should no longer be in the store, or null. */
  findOrphan(
    isNeeded: (segment: KnownSegment) => boolean,
    isReplaced: (segment: KnownSegment) => boolean,
  ): string | null {
    // No node can know that the writer of an unfinished copy is dead, so the copy stays until others replace it.
    // So does an orphan beside it, which may be the only copy. We plant one there if a deposed leader calls it complete.
    const mayStay = (key: string): boolean => {
      const segment = this.#segments.byKey(key) ?? this.#orphans.get(key)
      if (segment === undefined) return this.#foreign.has(key)
      const isOpen = this.#exists(segment) && this.#segments.stateOf(segment) === 'copying'
      return isOpen && isNeeded(segment) && !isReplaced(segment)
    }
    const { objects, uploads, pending } = this.#bucket
    if (pending > 0) return `${pending} requests are on their way`
    for (const { key } of uploads.values()) if (!mayStay(key)) return `the upload of ${key} is unfinished`
    for (const key of objects.keys()) {
      if (mayStay(key)) continue
      const segment = this.#segments.byKey(key)
      if (segment === undefined) return `${key} belongs to no segment`
      if (!this.#exists(segment)) return `${key} belongs to a deleted topic`
      const state = this.#segments.stateOf(segment)
      if (state !== 'copied') return `${key} belongs to a segment in the state ${state}`
      if (!isNeeded(segment)) return `${key} has expired`
    }
    return null
  }
}
