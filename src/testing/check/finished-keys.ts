/** The sources that say which records the consumer has finished: a file, a topic, a function, and a command. */

import { closeSync, fstatSync, openSync, readSync } from 'node:fs'
import { addCount, sortedBy } from '../../base/lists.js'
import { now, pause } from '../../runtime/node/real-time.js'
import type { Millis } from '../../runtime/ports.js'
import type { CheckPlan } from './check-plan.js'
import type { CheckTarget } from './check-target.js'
import { runDoneCommand } from './done-command.js'

/**
 * A source of the consumer's reports. Each report is a *line*: the key of a finished record, optionally followed by a
 * space and the record's offset.
 */
export interface FinishedKeys {
  /** The name of the file, topic or function that supplies the lines. Error messages use it. */
  readonly name: string
  /** True once the file has become shorter, which means that the consumer overwrites it instead of appending. */
  hasShrunk?: boolean
  /** The start of the text after the last line break. */
  rest?: string
  /** The error of a command that has never succeeded. It may fail until the consumer has created its table or file. */
  error?: unknown
  /** How long a read takes, if reads are too expensive to repeat all the time. */
  costMs?: Millis
  /** Returns the lines that were added since the previous call. */
  next(): Promise<string[]>
  /** Returns the lines that `next` would return if the open transactions were committed. */
  pending?(): Promise<string[]>
}

const READ_BYTES_MAX = 64 * 1024 * 1024
const RETRIES = { forMs: 3000, pauseMs: 50 }
const REST_BYTES_MAX = 1024

export function finishedKeysOf(plan: CheckPlan, target: CheckTarget): FinishedKeys {
  const { done, output, finished } = plan
  if (done !== undefined) return fromFile(done)
  if (output !== undefined) return fromTopics([output], target)
  if (finished === undefined) return fromCommand(plan)
  return { name: 'the result of finished()', next: additionsTo(() => patiently(finished, plan)) }
}

function linesOf(text: string): string[] {
  return text.split(/[\r\n]/).flatMap(line => line.trim() || [])
}

function fromFile(path: string): FinishedKeys {
  let position = 0
  const next = async (): Promise<string[]> => {
    let file: number
    try {
      file = openSync(path, 'r')
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error
      position = 0
      return []
    }
    try {
      const stats = fstatSync(file)
      if (!stats.isFile()) throw new TypeError(`check.done: ${path} is not a regular file`)
      if (stats.size < position) {
        source.hasShrunk = true
        position = 0
      }
      const bytes = Buffer.alloc(Math.min(stats.size - position, READ_BYTES_MAX))
      const length = bytes.subarray(0, readSync(file, bytes, 0, bytes.length, position)).lastIndexOf(0x0a) + 1
      position += length
      source.rest = bytes.toString('utf8', length, length + REST_BYTES_MAX)
      return linesOf(bytes.toString('utf8', 0, length))
    } finally {
      closeSync(file)
    }
  }
  const source: FinishedKeys = { name: path, next }
  return source
}

export function fromTopics(
  topics: readonly string[],
  target: CheckTarget,
  isKey?: (text: string) => boolean,
): FinishedKeys {
  const read = topicReader(target, isKey)
  const lines = async (uncommitted: boolean) => (await read(topics, uncommitted)).map(({ line }) => line)
  return { name: `the topic ${topics.join()}`, next: () => lines(false), pending: () => lines(true) }
}

/**
 * Returns a function that reads the new records of topics, each as a line with its position. With `isKey`, a record
 * with another key stands for the keys in its value and headers, as a dead letter may.
 */
export function topicReader({ kafka, inside }: CheckTarget, isKey?: (text: string) => boolean) {
  const positions = new Map<string, number>()
  return async (topics: readonly string[], uncommitted: boolean) => {
    const found = []
    for (const topic of topics) {
      for (let partition = 0; partition < (inside.topic(topic)?.partitions ?? 0); partition++) {
        const place = `${topic}-${partition}`
        const range = { partition, fromOffset: positions.get(place) ?? 0, uncommitted }
        const records = await kafka.records(topic, { ...range, format: 'text', metadata: true, timeout: '30s' })
        found.push(records.map(record => ({ ...record, topic, partition, place })))
      }
    }
    // Advance the positions only after all reads have succeeded. Otherwise one failed read would lose the records that
    // were read from the other partitions.
    for (const { place, offset } of uncommitted ? [] : found.flat()) positions.set(place, offset + 1)
    // A record may have passed through several retry topics since the last read, and its last one counts.
    const records = topics.length > 1 ? sortedBy(found.flat(), ({ timestamp }) => Number(timestamp)) : found.flat()
    return records.flatMap(({ key, value, headers, topic, partition, offset }) => {
      const words =
        isKey?.(`${key}`) === false && `${value} ${JSON.stringify(headers)}`.match(/[\w~-]+/g)?.filter(isKey)
      const lines = words && words.length > 0 ? words : [headers?.offset ? `${key} ${headers.offset}` : `${key}`]
      return lines.map(line => ({ line, topic, partition, offset }))
    })
  }
}

function fromCommand(plan: CheckPlan): FinishedKeys {
  let isFirst = true
  let hadLines = false
  const read = async (): Promise<string[]> => {
    const startedAt = now()
    const lines = linesOf(
      await runDoneCommand(plan).finally(() => {
        source.costMs = now() - startedAt
      }),
    )
    source.error = undefined
    // A pipeline has the status of its last command, so it can fail with status 0.
    if (hadLines && lines.length === 0) throw new TypeError('check.doneCommand: the command no longer prints any key')
    hadLines = !isFirst && lines.length > 0
    return lines
  }
  const list = async (): Promise<string[]> => {
    const keep = (error: unknown): string[] => {
      if (source.costMs! >= plan.timeoutMs) throw error
      source.error = error
      return []
    }
    const lines = await (isFirst || source.error !== undefined ? read().catch(keep) : patiently(read, plan))
    isFirst = false
    return lines
  }
  // After a failure, the reads that still wait fail at once.
  let latest = Promise.resolve<string[]>([])
  const next = additionsTo(() => (latest = latest.then(list)))
  const source: FinishedKeys = { name: 'the output of the done command', costMs: 1, next }
  return source
}

/** Turns a function that lists all keys into one that lists the new keys. */
function additionsTo(list: NonNullable<CheckPlan['finished']>): FinishedKeys['next'] {
  const reported = new Map<string, number>()
  return async () => {
    const keys = await list()
    if (typeof keys !== 'object' || typeof keys?.[Symbol.iterator] !== 'function') {
      throw new TypeError('check.finished: expected a function that returns a list of keys')
    }
    const counts = new Map<string, number>()
    return Array.from(keys, String).filter(line => {
      addCount(counts, line, 1)
      if (counts.get(line)! <= (reported.get(line) ?? 0)) return false
      addCount(reported, line, 1)
      return true
    })
  }
}

/**
 * Runs `query`, and retries it for a few seconds if it fails. The check may have paused the consumer while the consumer
 * holds a lock in its database.
 */
async function patiently<T>(query: () => T | Promise<T>, { signal, timeoutMs }: CheckPlan): Promise<T> {
  const startedAt = now()
  for (let failedAt: Millis | undefined; ;) {
    try {
      return await query()
    } catch (error) {
      failedAt ??= now()
      if (signal?.aborted) throw signal.reason ?? error
      if (now() - failedAt >= RETRIES.forMs || failedAt - startedAt >= timeoutMs) throw error
      await pause(RETRIES.pauseMs)
    }
  }
}
