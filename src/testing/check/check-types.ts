import type { RecordToProduce } from '../controls/data/data-types.js'

export type CheckScenario =
  | 'commit-crash'
  | 'work-crash'
  | 'slow-work'
  | 'work-error'
  | 'rebalance'
  | 'sigterm'
  | 'broker-restart'
  | 'lost-response'

/** Behaviour that keeps a consumer from passing, unless `allow` declares it as intended. */
export type CheckAllowance = 'start-at-end' | 'out-of-order' | 'weak-acks' | 'overlap' | `reads-back:${string}`

/**
 * Describes the consumer to check. Set exactly one of `done`, `doneCommand`, `output` and `finished`: they tell the
 * check which records the consumer has finished processing.
 */
export interface CheckOptions {
  /** The program and its arguments. It gets KAFKA_BOOTSTRAP_SERVERS in its environment. No shell is used. */
  readonly command: readonly string[]
  /** The topic that the consumer reads. The check creates the topic if it does not exist, and writes records to it. */
  readonly topic: string
  readonly group: string

  /**
   * A file to which the consumer appends one line with the key of each finished record. Lines from before the check are
   * ignored.
   */
  readonly done?: string | undefined
  /** A shell command that prints the keys of all finished records, one per line. If it fails, the call rejects. */
  readonly doneCommand?: string | undefined
  /** An output topic. For each finished record, the consumer writes a record with the same key to this topic. */
  readonly output?: string | undefined
  /** Returns the keys of all finished records, oldest first. A key appears twice if it was finished twice. */
  readonly finished?: (() => Iterable<string | number> | Promise<Iterable<string | number>>) | undefined
  /** Retry and dead letter topics. A record whose key appears in one is finished, unless the consumer reads it. */
  readonly deadLetters?: readonly string[] | undefined
  /**
   * The names of environment variables with the URL or HOST:PORT of a database or service that the work uses. The
   * consumer gets the address of a relay instead, which delays, holds and cuts its requests, and answers some HTTP
   * requests with status 503.
   */
  readonly dependencies?: readonly string[] | undefined

  /**
   * The records to write: a list, or a function that returns the record at an index. When the check has used up a list,
   * it writes the list again with new keys.
   */
  readonly records?: readonly RecordToProduce[] | ((index: number) => RecordToProduce) | undefined
  /**
   * The number of distinct keys in the generated records. Set it to check the order of records with the same key. The
   * consumer must then report each finished record as 'KEY OFFSET'.
   */
  readonly keys?: number | undefined
  /** The number of partitions of `topic`. Default: an existing topic keeps its number, and a new topic gets 3. */
  readonly partitions?: number | undefined
  /** The scenarios to run. Default: all that apply. */
  readonly scenarios?: readonly CheckScenario[] | undefined
  /** The random seed for the order of the scenarios and the timing of the crashes. Default: a random number. */
  readonly seed?: number | undefined
  /**
   * Says what a record is that gives no result even without faults: filtered on purpose if true, and lost if false. If
   * it is not set, such a record makes the verdict 'not shown'.
   */
  readonly filter?: boolean | undefined
  /**
   * Behaviour that is intended, and so does not keep the consumer from passing:
   *
   * - 'start-at-end': it skips the records of a partition that has no committed offset;
   * - 'out-of-order': it finishes the records of one key in another order;
   * - 'weak-acks': it writes with acks=0 or acks=1;
   * - 'reads-back:TOPIC': it consumes this output or dead letter topic, but the records there are final;
   * - 'overlap': it works on several records of a partition at once, and the check cannot hold one of them up.
   */
  readonly allow?: readonly CheckAllowance[] | undefined
  /** If true, the check fails when the consumer processes a record twice. */
  readonly exactlyOnce?: boolean | undefined
  /**
   * How long to wait for the consumer to start, to commit, or to finish its next record: milliseconds, or text such as
   * '1min'. Default: 40 s.
   */
  readonly timeout?: number | string | undefined
  /**
   * If the consumer has committed a record but not finished it, the check reports the record as lost after the consumer
   * has been idle for this long. Default: 3 s.
   */
  readonly grace?: number | string | undefined
  /** How long all requests to a dependency fail in 'work-error'. Default: 8 s. If set, 'slow-work' lasts as long. */
  readonly outage?: number | string | undefined
  /** Variables that are added to the environment of the command. */
  readonly env?: Readonly<Record<string, string>> | undefined
  /** The working directory of the command. A relative path in `done` is resolved against it. */
  readonly cwd?: string | undefined
  /** Called with a line of text for each step. */
  readonly onProgress?: ((line: string) => void) | undefined
  /** An AbortSignal that kills the command and rejects the call. */
  readonly signal?: { readonly aborted: boolean; readonly reason?: unknown } | undefined
}

/** The verdict 'not shown' means that the check could not carry out a scenario, or could not rule out a loss. */
export type CheckVerdict = 'pass' | 'fail' | 'not shown'

export interface CheckFinding {
  readonly kind: 'lost' | 'repeated' | 'out of order' | 'stalled'
  readonly scenario: CheckScenario
  readonly key: string
  readonly partition: number
  readonly offset: number
  /** Describes what happened to the record, and names the commit that caused it. */
  readonly cause: string
}

export interface CheckedScenario {
  readonly name: CheckScenario
  readonly verdict: CheckVerdict
  /** What the check did in this scenario, or why it could not carry out the scenario. */
  readonly note: string
}

/** The result of `check`. All fields can be written as JSON. */
export interface CheckReport {
  readonly verdict: CheckVerdict
  readonly seed: number
  readonly scenarios: readonly CheckedScenario[]
  /** The number of records that were written and filtered, and the number of findings of each kind. */
  readonly counts: Readonly<Record<'written' | 'filtered' | CheckFinding['kind'], number>>
  /** The first 1,000 findings of each kind. */
  readonly findings: readonly CheckFinding[]
  /** The client library, if the broker has recognized it. */
  readonly client: string | null
  /** What to change in the consumer. */
  readonly advice: readonly string[]
  readonly warnings: readonly string[]
  /** What the check has not tried, so that a pass says nothing about it. */
  readonly untried: readonly string[]
  /** The end of the command's output. */
  readonly output: string
  readonly durationMs: number
  /** The report as human-readable text. The format may change. */
  readonly text: string
}

export interface CheckControls {
  /**
   * Runs a consumer, crashes it at the worst moments, and reports the records that it loses or repeats. It also
   * restarts the broker. The call does not reject if the consumer fails the check, so assert the verdict.
   *
   * @example
   * const report = await kafka.check({ command: ['node', 'app.js'], topic: 'orders', group: 'app', done: 'done.txt' })
   * assert.equal(report.verdict, 'pass', report.text)
   */
  check(options: CheckOptions): Promise<CheckReport>
}
