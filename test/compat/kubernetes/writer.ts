import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { Program } from '../../harness/program.js'
import { eventually } from '../../support/wait.js'
import { execArguments, settings } from './client-pod.js'
import { WAIT_MS } from './release.js'
import { kubectl } from './rig/kubectl.js'

export const TOPIC = 'orders'
export const PARTITIONS = 12
const INTERVAL_MS = 50
const RECORDS_PER_INTERVAL = 5
/** Fills the input buffer of kcat several times a second, so that it writes without pauses. */
const PADDING = '.'.repeat(100)

/** Writes numbered records from the client pod with librdkafka, idempotently and with acks=all. */
export class Writer {
  readonly #kcat: readonly string[]
  readonly #program: Program
  readonly #timer: NodeJS.Timeout
  #sent = 0

  /** `kcat`: the command with its address and login. */
  constructor(kcat: readonly string[]) {
    this.#kcat = kcat
    // With several requests in flight, librdkafka can raise its epoch during an election and then repeat a stored
    // batch, which no broker can recognize: https://github.com/confluentinc/librdkafka/issues/4953
    const exact = settings({ acks: 'all', 'enable.idempotence': 'true', 'max.in.flight': '1' })
    // -E: continue when all brokers are unreachable for a moment.
    const command = [...kcat, '-P', '-E', '-t', TOPIC, '-K', ':', ...exact]
    this.#program = new Program(`kubernetes/writer-${Date.now()}`, ['kubectl', ...execArguments(command)])
    this.#timer = setInterval(() => {
      for (let count = 0; count < RECORDS_PER_INTERVAL; count++) this.#program.writeLine(`${this.#sent++}:${PADDING}`)
    }, INTERVAL_MS)
  }

  /** Waits until the cluster has committed as many records as were sent before this call. */
  async catchUp(): Promise<void> {
    const sent = Math.max(this.#sent, 1)
    const ends = Array.from({ length: PARTITIONS }, (_, partition) => ['-t', `${TOPIC}:${partition}:-1`]).flat()
    this.#program.assertRunning()
    await eventually(async () => {
      const offsets = (await kubectl(execArguments([...this.#kcat, '-Q', ...ends]))).matchAll(/offset (\d+)/g)
      const committed = [...offsets].reduce((total, [, offset]) => total + Number(offset), 0)
      assert.ok(committed >= sent, `only ${committed} of ${sent} records are committed: see ${this.#program.logFile}`)
    }, 120_000)
  }

  /** Throws unless every record was acknowledged. */
  async stop(): Promise<void> {
    clearInterval(this.#timer)
    this.#program.endInput()
    const status = await this.#program.ended(WAIT_MS)
    assert.equal(status, 0, `the writer has failed: see ${this.#program.logFile}`)
    assert.doesNotMatch(readFileSync(this.#program.logFile, 'utf8'), /Delivery failed/)
  }

  /** After `stop`: throws unless the topic has each record once, and in order within its partition. */
  async readBack(): Promise<void> {
    const command = [...this.#kcat, '-C', '-t', TOPIC, '-o', 'beginning', '-e', '-q', '-f', '%p %k %S\n']
    const lines = (await kubectl(execArguments(command))).trimEnd().split('\n')
    const lastOf = new Map<number, number>()
    const missing = new Set(Array(this.#sent).keys())
    for (const line of lines) {
      const [partition = 0, number = 0, bytes] = line.split(' ').map(Number)
      assert.ok(missing.delete(number), `record ${number} is repeated, or was never sent`)
      assert.ok(number > (lastOf.get(partition) ?? -1), `record ${number} is out of order in partition ${partition}`)
      assert.equal(bytes, PADDING.length)
      lastOf.set(partition, number)
    }
    assert.equal(missing.size, 0, `${missing.size} of ${this.#sent} records are lost: ${[...missing].slice(0, 10)}`)
    process.stdout.write(`     ${this.#sent} records were read back\n`)
  }
}
