import assert from 'node:assert/strict'
import type { Finished } from '../../../harness/process.js'
import { Ledger, valuesOf } from '../../../support/ledger/ledger.js'

/** Runs an `ottla` command for the applications of a cluster. */
export type RunClient = (line: string, input?: string) => Promise<Pick<Finished, 'code' | 'stdout' | 'stderr'>>

/** Whether the questions that the operator has accepted state the loss of the record at this place. */
export type IsStated = (questions: string, partition: number, offset: number) => boolean

interface WrittenTopic {
  readonly partitions: number
  readonly isStated: IsStated
  /** `ottla consume` prints no partitions, so one ledger has the whole topic. */
  readonly ledger: Ledger
}

const RECORDS_PER_PARTITION = 20

/** The judge. It knows only which writes were acknowledged, and which questions the operator was asked. */
export class ClusterLedger {
  readonly #run: RunClient
  readonly #topics = new Map<string, WrittenTopic>()
  #writes = 0

  constructor(run: RunClient) {
    this.#run = run
  }

  /** Creates a topic with some records. Without `isStated`, no question excuses the loss of one. */
  async create(topic: string, partitions: number, factor: number, isStated: IsStated = () => false): Promise<void> {
    const { code, stderr } = await this.#run(`topics create ${topic} -p ${partitions} -r ${factor}`)
    assert.equal(code, 0, stderr)
    this.#topics.set(topic, { partitions, isStated, ledger: new Ledger(topic) })
    assert(await this.write(topic, '60s'), `cannot write to ${topic}`)
  }

  /** Writes to each partition with `acks=all`. Resolves with whether all records were acknowledged. */
  async write(topic: string, timeout: string): Promise<boolean> {
    const { partitions, ledger } = this.#topics.get(topic)!
    const write = this.#writes++
    const entries = Array.from({ length: partitions * RECORDS_PER_PARTITION }, (_, index) => ({
      partition: index % partitions,
      value: `write-${write}-${index}`,
    }))
    const input = entries.map(entry => `${JSON.stringify(entry)}\n`).join('')
    const { code } = await this.#run(`produce ${topic} --json --timeout ${timeout}`, input)
    if (code === 0) for (const { value } of entries) ledger.acknowledge(value)
    return code === 0
  }

  /** Rejects unless each acknowledged record can be read, or a question has stated its loss. Resolves with a summary. */
  async judge(questions: string): Promise<string> {
    let [kept, givenUp] = [0, 0]
    for (const [topic, { partitions, isStated, ledger }] of this.#topics) {
      const { stdout, stderr } = await this.#run(`consume ${topic} --timeout 5s`)
      const findings = ledger.check(stdout.split('\n').slice(0, -1).entries())
      assert.deepEqual(valuesOf(findings, 'duplicated'), [], `${topic} has duplicates`)
      const missing = valuesOf(findings, 'lost')
      // Each write goes round the partitions, so the position of an acknowledgement gives its partition and offset.
      const lost = missing
        .map(value => ledger.acknowledged.indexOf(value))
        .filter(at => !isStated(questions, at % partitions, Math.floor(at / partitions)))
      const where = [...new Set(lost.map(at => `${topic}-${at % partitions}`))].join(', ')
      const total = ledger.acknowledged.length
      assert(lost.length === 0, `${lost.length} of ${total} acknowledged records are missing in ${where}. ${stderr}`)
      kept += total - missing.length
      givenUp += missing.length
    }
    return `${kept} records read, ${givenUp} given up after a question`
  }
}
