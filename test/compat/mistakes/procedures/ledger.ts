import assert from 'node:assert/strict'
import type { Finished } from '../../../harness/process.js'

/** Runs an `ottla` command for the applications of a cluster. */
export type RunClient = (line: string, input?: string) => Promise<Pick<Finished, 'code' | 'stdout' | 'stderr'>>

/** Whether the questions that the operator has accepted state the loss of the record at this place. */
export type IsStated = (questions: string, partition: number, offset: number) => boolean

interface Entry {
  readonly partition: number
  readonly value: string
}

interface WrittenTopic {
  readonly partitions: number
  readonly isStated: IsStated
  readonly acknowledged: Entry[]
}

const RECORDS_PER_PARTITION = 20

/** The judge. It knows only which writes were acknowledged, and which questions the operator was asked. */
export class Ledger {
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
    this.#topics.set(topic, { partitions, isStated, acknowledged: [] })
    assert(await this.write(topic, '60s'), `cannot write to ${topic}`)
  }

  /** Writes to each partition with `acks=all`. Resolves with whether all records were acknowledged. */
  async write(topic: string, timeout: string): Promise<boolean> {
    const { partitions, acknowledged } = this.#topics.get(topic)!
    const write = this.#writes++
    const entries = Array.from({ length: partitions * RECORDS_PER_PARTITION }, (_, index) => ({
      partition: index % partitions,
      value: `write-${write}-${index}`,
    }))
    const input = entries.map(entry => `${JSON.stringify(entry)}\n`).join('')
    const { code } = await this.#run(`produce ${topic} --json --timeout ${timeout}`, input)
    if (code === 0) acknowledged.push(...entries)
    return code === 0
  }

  /** Rejects unless each acknowledged record can be read, or a question has stated its loss. Resolves with a summary. */
  async judge(questions: string): Promise<string> {
    let [kept, givenUp] = [0, 0]
    for (const [topic, { partitions, isStated, acknowledged }] of this.#topics) {
      const { stdout, stderr } = await this.#run(`consume ${topic} --timeout 5s`)
      const values = stdout.split('\n').slice(0, -1)
      const read = new Set(values)
      assert.equal(read.size, values.length, `${topic} has duplicates`)
      for (let partition = 0; partition < partitions; partition++) {
        const own = acknowledged.filter(entry => entry.partition === partition)
        const missing = own.flatMap(({ value }, offset) => (read.has(value) ? [] : offset))
        const lost = missing.filter(offset => !isStated(questions, partition, offset)).length
        assert(lost === 0, `${topic}-${partition} lacks ${lost} of ${own.length} acknowledged records. ${stderr}`)
        kept += own.length - missing.length
        givenUp += missing.length
      }
    }
    return `${kept} records read, ${givenUp} given up after a question`
  }
}
