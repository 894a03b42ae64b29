import { ErrorCode } from '#protocol/errors.js'
import { sortedBy } from '../../../base/lists.js'
import { Survey } from '../../../kafka-client/admin/survey.js'
import { type Client, topicOf } from '../../../kafka-client/client.js'
import { Failure, isTemporary, refusal, Status } from '../../../kafka-client/failure.js'
import { EARLIEST, LATEST, type LogRange } from '../../../kafka-client/offsets.js'
import { nameOf } from '../../../kafka-client/partitions.js'
import { counted, sentence } from '../../../runtime/text.js'
import type { ByteThrottle } from '../throttle.js'

/** The result of comparing a cluster with its backup, or with the target of its mirror. */
export interface Comparison {
  /** Differences that normal cluster activity cannot explain. */
  readonly wrong: readonly string[]
  /** Differences that normal cluster activity may explain. */
  readonly changed: readonly string[]
  /** Messages about data that was not compared, or whose comparison is inconclusive. */
  readonly unchecked: readonly string[]
  /** False if a part of the cluster could not be read. `unchecked` names it. */
  readonly isComplete: boolean
  /** The number of records that are equal on both sides. */
  readonly records: number
}

/** 'unchecked' and 'incomplete' both mean that something was not compared. Only 'incomplete' makes that a failure. */
export type DifferenceKind = 'wrong' | 'changed' | 'unchecked' | 'incomplete'

export class Findings {
  records = 0
  isComplete = true
  readonly sentences = { wrong: new Set<string>(), changed: new Set<string>(), unchecked: new Set<string>() }

  add(kind: DifferenceKind, text: string): void {
    if (kind === 'incomplete') this.isComplete = false
    this.sentences[kind === 'incomplete' ? 'unchecked' : kind].add(text)
  }

  /** Records that `subject` could not be read. Rethrows any error that is not a Failure. */
  unreadable(subject: string, error: unknown, isNeeded = true): void {
    if (!(error instanceof Failure)) throw error
    this.add(isNeeded ? 'incomplete' : 'unchecked', `${subject} cannot be read: ${sentence(error.message)}`)
  }

  get comparison(): Comparison {
    const { sentences, isComplete, records } = this
    return {
      wrong: [...sentences.wrong],
      changed: [...sentences.changed],
      unchecked: [...sentences.unchecked],
      isComplete,
      records,
    }
  }
}

/** Tracks the count and the range of a set of offsets. */
export class OffsetTally {
  count = 0
  start = Infinity
  end = 0

  add(start: number, end = start + 1): void {
    this.count += end - start
    this.start = Math.min(this.start, start)
    this.end = Math.max(this.end, end)
  }

  /** Formats the count and range, such as "3 keys (offsets 5 to 9)". */
  text(noun: string): string {
    return `${counted(this.count, noun)} (${offsetsText(this.start, this.end)})`
  }
}

export function offsetsText(start: number, end: number): string {
  return end - start === 1 ? `offset ${start}` : `offsets ${start} to ${end - 1}`
}

/** What the steps of a comparison need to read one cluster. */
export interface Reading {
  /** The name of the cluster in messages. It is set if a comparison reads two clusters. */
  readonly name?: string
  readonly client: Client
  readonly findings: Findings
  readonly signal: AbortSignal
  readonly throttle?: ByteThrottle
}

/** Retries `read` until all brokers answer. On timeout, records a finding and returns the partial result. */
export async function survey<T>(reading: Reading, subject: string, read: (survey: Survey) => Promise<T>) {
  const { client, findings, signal } = reading
  let result: T | undefined
  const attempt = async () => {
    const one = new Survey(client, client.timeoutMs)
    result = await read(one)
    if (one.gaps.length > 0) throw new Failure(one.gaps.join(' '), Status.FAILED, ErrorCode.LEADER_NOT_AVAILABLE)
  }
  await client
    .retry(signal)
    .run(attempt)
    .catch(error => findings.unreadable(subject, error))
  return result
}

/**
 * Lists the topics that `isWanted` selects. If the metadata of one still has an error after retries, the topic is
 * reported as unreadable. Errors of other topics are ignored.
 */
export async function listTopics({ client, findings, signal }: Reading, isWanted: (name: string) => boolean) {
  for (const retry = client.retry(signal); ; await retry.pause()) {
    const wanted = (await client.metadata(null)).topics.filter(({ name }) => isWanted(name!))
    const failed = wanted.filter(({ errorCode }) => errorCode !== ErrorCode.NONE)
    const errors = failed.map(topic => refusal(topic, `topic '${topic.name}'`))
    if (errors.some(isTemporary) && retry.deadline.leftMs > 0) continue
    for (const error of errors) findings.unreadable('Records', error)
    return sortedBy(wanted.filter(topic => !failed.includes(topic)).map(topicOf), ({ name }) => name)
  }
}

/**
 * Reads the start and end offsets of each partition of these topics. Reports partitions whose offsets it cannot get.
 */
export async function surveyRanges(reading: Reading, names: ReadonlyMap<string, unknown>) {
  const ranges = new Map<string, LogRange>()
  await survey(reading, 'Some offsets', async brokers => {
    const partitions = (await listTopics(reading, name => names.has(name))).flatMap(one => one.partitions)
    const [starts, ends] = [await brokers.offsets(partitions, EARLIEST), await brokers.offsets(partitions, LATEST)]
    for (const { topic, partition } of partitions) {
      const name = nameOf({ topic, partition })
      const [start, end] = [starts.get(name), ends.get(name)]
      if (start === undefined || end === undefined) brokers.addGap(`No leader tells the offsets of ${name}.`)
      else ranges.set(name, { topic, partition, start, end })
    }
  })
  return ranges
}
