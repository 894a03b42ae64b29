import assert from 'node:assert/strict'
import { join } from 'node:path'
import { Program } from '../../../harness/program.js'
import { eventually } from '../../../support/wait.js'
import { compatDirectory } from '../../broker.js'
import { compileClient, startJava } from '../../java.js'
import { confluentPython } from '../../suites/confluent.js'
import { kafkajsPackages } from '../../suites/kafkajs.js'

export const CLIENTS = ['Java', 'librdkafka', 'KafkaJS'] as const
type Client = (typeof CLIENTS)[number]
type Start = (args: readonly string[], onLine: (line: string) => void) => Program

const READ_MS_MAX = 120_000

/** Installs the clients, and returns how to start each of them. */
export async function installReaders(): Promise<Readonly<Record<Client, Start>>> {
  const folder = join(compatDirectory, 'tiered', 'cluster')
  const classpath = await compileClient('tiered', 'tiered/cluster/Reader.java')
  const python = [await confluentPython(), '-B', join(folder, 'reader.py')]
  const packages = await kafkajsPackages()
  const node = [process.execPath, join(folder, 'reader.mjs')]
  return {
    Java: (args, onLine) => startJava('tiered-java', classpath, ['Reader', ...args], onLine),
    librdkafka: (args, onLine) => new Program('tiered-librdkafka', [...python, ...args], { onLine }),
    KafkaJS: (args, onLine) => new Program('tiered-kafkajs', [...node, ...args, packages], { onLine }),
  }
}

/**
 * A real consumer that reads a topic from offset 0. It keeps the default `auto.offset.reset=latest`, so a wrong
 * OFFSET_OUT_OF_RANGE makes it skip records. The program prints `PARTITION OFFSET VALUE` for each record. It pauses when
 * it has read as many records as the last line of its input allows, which keeps it in the remote part of the log.
 */
export class Reader {
  readonly client: Client
  /** The values of each partition, without their padding. */
  readonly values: string[][]
  readonly #program: Program
  readonly #wrong: string[] = []

  constructor(client: Client, start: Start, bootstrap: string, topic: string, partitions: number) {
    this.client = client
    this.values = Array.from({ length: partitions }, () => [])
    this.#program = start([bootstrap, topic, String(partitions)], line => {
      const [partition, offset, value = ''] = line.split(' ')
      const values = this.values[Number(partition)]
      if (values?.length === Number(offset)) values.push(value)
      else if (this.#wrong.length < 3) this.#wrong.push(`got "${line}" instead of offset ${values?.length}`)
    })
  }

  get count(): number {
    return this.values.reduce((sum, values) => sum + values.length, 0)
  }

  allow(count: number): void {
    this.#program.writeLine(String(count))
  }

  /** Throws if the client has given up, or has skipped or repeated an offset. */
  assertHealthy(): void {
    assert.deepEqual(this.#wrong, [], `${this.client} ${this.#wrong.join(', ')}: see ${this.#program.logFile}`)
    this.#program.assertRunning()
  }

  /** Lets the client read until it has this many records. */
  async readUntil(count: number): Promise<void> {
    this.allow(count)
    await eventually(async () => {
      if (this.#wrong.length > 0 || !this.#program.isRunning) return
      assert.ok(this.count >= count, `${this.client} has ${this.count} of ${count}: see ${this.#program.logFile}`)
    }, READ_MS_MAX)
    this.assertHealthy()
  }

  async stop(): Promise<void> {
    await this.#program.ended(0)
  }
}
