/** The three ways in which a consumer says that it has finished a record: a file, a topic, and a function. */
import { closeSync, fstatSync, openSync, readSync } from 'node:fs'
import { addCount } from '../../base/lists.js'
import { pause } from '../../runtime/node/real-time.js'
import type { CheckPlan } from './check-plan.js'
import type { CheckTarget } from './check-target.js'

/**
 * A source of the consumer's reports. Each report is a *line*: the key of a finished record, optionally followed by a
 * space and the record's offset.
 */
export interface FinishedKeys {
  /** The name of the file, topic or function that supplies the lines. Error messages use it. */
  readonly name: string
  /** True once the file has become shorter, which means that the consumer overwrites it instead of appending. */
  hasShrunk?: boolean
  /** Returns the lines that were added since the previous call. */
  next(): Promise<string[]>
  /** Returns the lines that `next` would return if the open transactions were committed. */
  pending?(): Promise<string[]>
}

const READ_BYTES_MAX = 64 * 1024 * 1024
const RETRIES = { max: 60, pauseMs: 50 }

export function finishedKeysOf({ done, output, finished }: CheckPlan, target: CheckTarget): FinishedKeys {
  if (done !== undefined) return fromFile(done)
  return output === undefined ? fromFunction(finished!) : fromTopics([output], target)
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
      return bytes
        .toString('utf8', 0, length)
        .split('\n')
        .flatMap(line => line.trim() || [])
    } finally {
      closeSync(file)
    }
  }
  const source: FinishedKeys = { name: path, next }
  return source
}

export function fromTopics(topics: readonly string[], { kafka, inside }: CheckTarget): FinishedKeys {
  const positions = new Map<string, number>()
  const read = async (uncommitted: boolean): Promise<string[]> => {
    const found = []
    for (const topic of topics) {
      for (let partition = 0; partition < (inside.topic(topic)?.partitions ?? 0); partition++) {
        const place = `${topic}-${partition}`
        const range = { partition, fromOffset: positions.get(place) ?? 0, uncommitted }
        const records = await kafka.records(topic, { ...range, format: 'text', metadata: true, timeout: '30s' })
        found.push(records.map(record => ({ ...record, place })))
      }
    }
    // Advance the positions only after all reads have succeeded. Otherwise one failed read would lose the records that
    // were read from the other partitions.
    return found.flat().map(({ key, headers, place, offset }) => {
      if (!uncommitted) positions.set(place, offset + 1)
      return headers?.offset ? `${key} ${headers.offset}` : `${key}`
    })
  }
  return { name: `the topic ${topics.join()}`, next: () => read(false), pending: () => read(true) }
}

function fromFunction(finished: NonNullable<CheckPlan['finished']>): FinishedKeys {
  const reported = new Map<string, number>()
  const next = async (): Promise<string[]> => {
    const keys = await patiently(finished)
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
  return { name: 'the result of finished()', next }
}

/**
 * Runs `query`, and retries it for a few seconds if it fails. The check may have paused the consumer while the consumer
 * holds a lock in its database.
 */
async function patiently<T>(query: () => T | Promise<T>): Promise<T> {
  for (let retries = 0; ; retries++) {
    try {
      return await query()
    } catch (error) {
      if (retries === RETRIES.max) throw error
      await pause(RETRIES.pauseMs)
    }
  }
}
