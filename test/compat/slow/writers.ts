import assert from 'node:assert/strict'
import { join } from 'node:path'
import { GapMeter } from '../../chaos/gaps.js'
import { Program } from '../../harness/program.js'
import { atEnd } from '../../support/system/at-end.js'
import { eventually } from '../../support/wait.js'
import { compatDirectory } from '../broker.js'
import { compileClient, startJava } from '../java.js'
import { confluentPython } from '../suites/confluent.js'
import { SETTLE_MS, type SlowCluster } from './cluster.js'
import { range, readKeys } from './topics.js'

export const CLIENTS = ['Java', 'librdkafka'] as const
type Client = (typeof CLIENTS)[number]
const VALUE_BYTES = 1000
const PAUSE_MS = 40

/**
 * Two real producers with default settings, which include acks=all. Each sends a numbered record to every partition of a
 * topic, pauses, and repeats that. For each acknowledgement it prints `TIME PARTITION OFFSET KEY`, and anything else if
 * it gives up a record.
 */
export class Writers {
  readonly #cluster: SlowCluster
  readonly #topic: string
  readonly #clients: readonly Client[]
  readonly #meter = new GapMeter()
  readonly #programs: Program[] = []
  /** The offsets and keys of acknowledged records, by partition. */
  readonly #acknowledged: (readonly [number, string])[][]
  readonly #failures: string[] = []

  private constructor(cluster: SlowCluster, topic: string, partitions: number, clients: readonly Client[]) {
    this.#cluster = cluster
    this.#clients = clients
    this.#topic = topic
    this.#acknowledged = range(partitions).map(() => [])
  }

  /** Runs the body while the producers write. */
  static async run(
    cluster: SlowCluster,
    topic: string,
    partitions: number,
    body: (writers: Writers) => Promise<void>,
    clients: readonly Client[] = CLIENTS,
  ) {
    const python = await confluentPython()
    const writers = new Writers(cluster, topic, partitions, clients)
    const args = [cluster.client.addresses, topic, partitions, VALUE_BYTES, PAUSE_MS].map(String)
    const script = [python, '-B', join(compatDirectory, 'slow', 'writer.py'), ...args]
    if (clients.includes('Java')) {
      const classpath = await compileClient('slow', 'slow/Writer.java')
      writers.#programs.push(
        startJava('slow-java', classpath, ['Writer', ...args], line => writers.#hear('Java', line)),
      )
    }
    writers.#programs.push(
      new Program('slow-librdkafka', script, { onLine: line => writers.#hear('librdkafka', line) }),
    )
    await using _writers = atEnd(() => Promise.all(writers.#programs.map(program => program.ended(0))))
    await writers.untilAcknowledged()
    await body(writers)
  }

  /** Resolves when each client has got a new acknowledgement for each partition. */
  async untilAcknowledged(): Promise<void> {
    const since = Date.now()
    const names = this.#clients.flatMap(client => this.#acknowledged.map((_, partition) => `${client} ${partition}`))
    await eventually(async () => {
      for (const program of this.#programs) program.assertRunning()
      const silent = names.filter(name => this.#meter.lastOf(name) < since)
      assert.equal(silent.length, 0, `no acknowledgements for ${silent.join(', ')}`)
    }, SETTLE_MS)
  }

  /** The longest time between two acknowledgements for one of the partitions, in a period of `Date.now()`. */
  longestGapMs(client: Client, partitions: readonly number[], from: number, to: number): number {
    const names = partitions.map(partition => `${client} ${partition}`)
    return this.#meter.longest(names, from, to)
  }

  /** Throws unless the leaders have every acknowledged record at its offset. Returns how many there are. */
  async readBack(): Promise<number> {
    assert.deepEqual(this.#failures.slice(0, 3), [], 'a producer gave up')
    let count = 0
    for (const [partition, growing] of this.#acknowledged.entries()) {
      const acknowledged = [...growing]
      const keys = await eventually(() => readKeys(this.#cluster, this.#topic, partition), SETTLE_MS)
      for (const [offset, key] of acknowledged) {
        const lost = `${key} was acknowledged at offset ${offset} of partition ${partition}, where ${keys[offset]} is`
        if (keys[offset] !== key) throw new Error(lost)
      }
      count += acknowledged.length
    }
    return count
  }

  #hear(client: Client, line: string): void {
    const [, time, partition, offset, key] = /^(\d+) (\d+) (\d+) (\S+)$/.exec(line) ?? []
    if (key === undefined) {
      this.#failures.push(line)
      return
    }
    this.#meter.acknowledged(`${client} ${partition}`, Number(time))
    this.#acknowledged[Number(partition)]!.push([Number(offset), key])
  }
}
