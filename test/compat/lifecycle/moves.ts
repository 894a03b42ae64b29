/* What the metadata log says about the moves of a command. */
import assert from 'node:assert/strict'
import type { ChildProcess } from 'node:child_process'
import { setTimeout as pause } from 'node:timers/promises'
import { describeEnd, type Finished } from '../../harness/process.js'
import { BULK_TOPIC, bulkBytes } from './load.js'
import type { MetadataLog } from './metadata-log.js'
import type { Site } from './site.js'

const POLL_MS = 100
/**
 * A broker measures its rate over the last one or two seconds, and finishes the fetch with which it exceeds the limit.
 * So it may be ahead by this time at the start, and by this share later.
 */
const BURST_S = 2
const RATE_TOLERANCE = 1.25

/** A replica that was copied to a node. The times are those of the metadata records. */
interface Copy {
  readonly topic: string
  readonly partition: number
  readonly node: number
  readonly begun: number
  /** When it joined the ISR; null if it has not. */
  done: number | null
}

export function copiesSince(log: MetadataLog, from: number): Copy[] {
  const copies: Copy[] = []
  for (const { offset, timestamp, topic, partition, before, after } of log.changes) {
    if (offset < from || before === undefined) continue
    for (const node of after.replicas.filter(id => !before.replicas.includes(id))) {
      copies.push({ topic, partition, node, begun: timestamp, done: null })
    }
    for (const copy of copies.filter(one => one.topic === topic && one.partition === partition)) {
      if (after.isr.includes(copy.node)) copy.done ??= timestamp
    }
  }
  return copies
}

/** The highest number of partitions of the bulk topic that were being copied at once. Empty ones have another limit. */
export function mostParallel(log: MetadataLog, from: number): number {
  const copying = new Set<number>()
  let most = 0
  for (const { partition, after } of log.changes.filter(
    ({ offset, topic }) => offset >= from && topic === BULK_TOPIC,
  )) {
    if (after.addingReplicas.length > 0) copying.add(partition)
    else copying.delete(partition)
    most = Math.max(most, copying.size)
  }
  return most
}

/**
 * Throws if a node received the bulk topic faster than the throttle allows, in any period. Only copies that lie within
 * the period count, so a slow machine cannot fail this. Returns the highest average rate of a node, bytes per second.
 */
export function expectThrottled(all: readonly Copy[], rate: number): number {
  const copies = all.filter(({ topic, done }) => topic === BULK_TOPIC && done !== null)
  const bytesOf = (some: readonly Copy[]) => some.reduce((sum, { partition }) => sum + bulkBytes(partition), 0)
  const averages = [...new Set(copies.map(({ node }) => node))].map(node => {
    const own = copies.filter(copy => copy.node === node)
    for (const { begun: from } of own) {
      for (const { done: to } of own.filter(({ done }) => done! >= from)) {
        const bytes = bytesOf(own.filter(({ begun, done }) => begun >= from && done! <= to!))
        const allowed = rate * (BURST_S + (RATE_TOLERANCE * (to! - from)) / 1000)
        assert.ok(bytes <= allowed, `node ${node} received ${bytes} bytes in ${to! - from} ms, at a limit of ${rate}/s`)
      }
    }
    const ms = Math.max(...own.map(({ done }) => done!)) - own[0]!.begun
    return { bytes: bytesOf(own), rate: (bytesOf(own) * 1000) / ms }
  })
  assert.ok(
    averages.some(({ bytes }) => bytes > 2 * BURST_S * rate),
    'too little was copied to test the throttle',
  )
  return Math.max(...averages.map(one => one.rate))
}

/** A command that runs while the suite does something else. */
export class RunningCommand {
  readonly ended: Promise<Finished>
  readonly #site: Site
  #child: ChildProcess | null = null
  #finished: Finished | null = null

  constructor(site: Site, args: readonly (string | number)[]) {
    this.#site = site
    this.ended = site.run(args.map(String), { onStart: child => (this.#child = child) })
    void this.ended.then(finished => (this.#finished = finished))
  }

  /** Resolves when the log has a state that `isReached` accepts. Throws if the command ends before. */
  async until(isReached: (log: MetadataLog, committed: number) => boolean): Promise<void> {
    for (;;) {
      const committed = await this.#site.committedOffset()
      if (isReached(await this.#site.metadata(), committed)) return
      if (this.#finished !== null) assert.fail(`the command ended too early: it ${describeEnd(this.#finished)}`)
      await pause(POLL_MS)
    }
  }

  /** Resolves when a copy since this offset is complete, and so many are in progress that not all end at once. */
  untilHalfway(from: number): Promise<void> {
    return this.until((log, committed) => {
      const running = copiesSince(log, from).filter(({ topic, done }) => topic === BULK_TOPIC && done === null)
      // A completion that is only in the log of the active controller is lost if that controller is killed.
      const lasting = copiesSince({ ...log, changes: log.changes.filter(({ offset }) => offset < committed) }, from)
      return running.length >= 3 && lasting.some(({ done }) => done !== null)
    })
  }

  async signal(signal: NodeJS.Signals): Promise<Finished> {
    this.#child!.kill(signal)
    return this.ended
  }
}

/** Throws unless copies were complete, in progress and not begun at this time. Returns their numbers. */
export function expectHalfway(copies: readonly Copy[], at: number): string {
  const complete = copies.filter(({ done }) => done !== null && done <= at).length
  const waiting = copies.filter(({ begun }) => begun > at).length
  const running = copies.length - complete - waiting
  const text = `${complete} copies complete, ${running} in progress, ${waiting} not begun`
  assert.ok(complete > 0 && running > 0 && waiting > 0, `this was not halfway: ${text}`)
  return text
}
