import { join } from 'node:path'
import type { SuiteContext } from '../../harness/checks.js'
import { Program } from '../../harness/program.js'
import { compatDirectory } from '../broker.js'
import { pythonPackages } from '../cache.js'
import { confluentPython } from '../suites/confluent.js'
import { versions } from '../versions.js'

export const VERSIONS = [...versions.oldConfluentKafkas, versions.confluentKafka]

/** Debian's Python is old enough for the wheels of the old clients. */
const DEBIAN_PYTHON = '/usr/bin/python3'
const PATIENCE_MS = 60_000
/** Makes glibc overwrite freed memory, so that the use of a freed cache entry crashes at once. */
const POISONED_HEAP = { GLIBC_TUNABLES: 'glibc.malloc.tcache_count=0:glibc.malloc.perturb=165' }

export function installPython(version: string): Promise<string> {
  if (version === versions.confluentKafka) return confluentPython()
  return pythonPackages(`confluent-${version}`, { 'confluent-kafka': version }, DEBIAN_PYTHON)
}

/** A process with a default producer of confluent-kafka for each topic. They write all the time. */
export class Producers {
  readonly #program: Program
  /** For each producer, when it sent its latest stored record. */
  readonly #sentAt: number[]
  #refreshes = 0

  private constructor(version: string, command: readonly string[], count: number) {
    this.#sentAt = Array.from({ length: count }, () => 0)
    const onLine = (line: string): void => {
      const [index, sentAt] = line.split(' ').map(Number)
      if (line === 'refreshed') this.#refreshes++
      else this.#sentAt[index!] = sentAt!
    }
    this.#program = new Program(`reconnects/confluent-kafka-${version}`, command, { env: POISONED_HEAP, onLine })
  }

  static async start(context: SuiteContext, version: string, bootstrap: string, topics: readonly string[]) {
    const script = join(compatDirectory, 'reconnects', 'producers.py')
    const command = [await installPython(version), '-B', script, bootstrap, ...topics]
    const producers = new Producers(version, command, topics.length)
    context.defer(() => producers.#program.stop('SIGKILL'))
    return producers
  }

  /** Waits until each producer has stored a record that it sends from now on. */
  async untilWriting(): Promise<void> {
    const now = Date.now()
    await this.#program.until(() => this.#sentAt.every(sentAt => sentAt > now), PATIENCE_MS)
  }

  /** Does the metadata refresh that is otherwise due after five minutes. */
  async refresh(): Promise<void> {
    const before = this.#refreshes
    this.#program.writeLine('')
    await this.#program.until(() => this.#refreshes > before, PATIENCE_MS)
  }
}
