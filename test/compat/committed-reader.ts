import { Program } from '../harness/program.js'
import { kcat } from './mixed/mixed-cluster.js'

const SETTINGS = ['-X', 'isolation.level=read_committed', '-f', '%k %s\n']

/** Reads a topic to its end with `isolation.level=read_committed`. Returns lines of the form `key value`. */
export async function readCommitted(bootstrap: string, topic: string): Promise<string[]> {
  const text = await kcat(['-b', bootstrap, '-C', '-t', topic, '-o', 'beginning', '-e', '-q', ...SETTINGS])
  return text.split('\n').filter(line => line !== '')
}

/**
 * Follows a topic with librdkafka and `isolation.level=read_committed`. Unlike a read at the end, this shows whether a
 * consumer sees each result once while brokers fail.
 */
export class CommittedReader {
  /** `key value` of each record, in the order of each partition. */
  readonly lines: string[] = []
  readonly #program: Program

  constructor(bootstrap: string, topic: string) {
    // -E: continue when all brokers are unreachable for a moment. -u: print each record at once.
    const command = ['kcat', '-b', bootstrap, '-C', '-t', topic, '-o', 'beginning', '-q', '-E', '-u', ...SETTINGS]
    this.#program = new Program(`reader-${topic}`, command, { niceness: 0, onLine: line => this.lines.push(line) })
  }

  /** Throws if the reader gave up. */
  assertRunning(): void {
    this.#program.assertRunning()
  }

  stop(): void {
    this.#program.kill()
  }
}
