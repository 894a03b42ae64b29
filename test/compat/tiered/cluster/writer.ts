import assert from 'node:assert/strict'
import { Program } from '../../../harness/program.js'
import { Ledger } from '../../../support/ledger/ledger.js'

export const RECORD_BYTES = 1000
const INTERVAL_MS = 50
/** 200 kB per second. */
const RECORDS_PER_INTERVAL = 10
const END_MS_MAX = 120_000
const SETTINGS = [
  'enable.idempotence=true',
  'sticky.partitioning.linger.ms=0',
  'batch.size=100000',
  'socket.timeout.ms=10000',
  'reconnect.backoff.max.ms=500',
]

/** kcat writes numbered records with an idempotent producer: many at first, and then at a steady rate. */
export class Writer {
  written = 0
  readonly #program: Program
  readonly #timer: NodeJS.Timeout

  constructor(bootstrap: string, topic: string, atFirst: number) {
    const flags = SETTINGS.flatMap(setting => ['-X', setting])
    this.#program = new Program('tiered-writer', ['kcat', '-b', bootstrap, '-E', '-P', '-t', topic, ...flags])
    this.#write(atFirst)
    this.#timer = setInterval(() => this.#write(RECORDS_PER_INTERVAL), INTERVAL_MS)
  }

  /** Throws unless all records were acknowledged. */
  async finish(): Promise<void> {
    clearInterval(this.#timer)
    this.#program.endInput()
    assert.equal(await this.#program.ended(END_MS_MAX), 0, `records were not delivered: see ${this.#program.logFile}`)
  }

  kill(): void {
    clearInterval(this.#timer)
    this.#program.kill()
  }

  /** Throws unless the partitions have each record once, in the order in which it was written. */
  assertComplete(partitions: readonly (readonly string[])[]): void {
    // kcat chooses the partitions, so one ledger has the whole topic, and the order counts within each partition.
    const numbered = partitions.map(values => values.filter(value => /^\d+$/.test(value)))
    const places = new Map(numbered.flatMap((values, p) => values.map(value => [value, `partition ${p}`] as const)))
    const originOf = (value: string) =>
      Number(value) < this.written ? { order: { writer: places.get(value)!, number: Number(value) } } : null
    const ledger = new Ledger('the tiered topic', { originOf })
    for (let number = 0; number < this.written; number++) ledger.acknowledge(String(number))
    ledger.verify(numbered.flat().entries())
  }

  #write(count: number): void {
    for (let left = count; left > 0; left--) this.#program.writeLine(String(this.written++).padEnd(RECORD_BYTES))
  }
}
