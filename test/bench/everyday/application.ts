import assert from 'node:assert/strict'
import { type ChildProcessByStdio, spawn } from 'node:child_process'
import { resolve } from 'node:path'
import { createInterface } from 'node:readline'
import type { Readable, Writable } from 'node:stream'
import { pythonPackages } from '../../compat/cache.js'
import { kafkajsPackages } from '../../compat/suites/kafkajs.js'
import { versions } from '../../compat/versions.js'

export type Library = 'librdkafka' | 'kafkajs'

/** Installs a library, and returns the command of its program. */
export async function installLibrary(library: Library): Promise<string[]> {
  const folder = resolve('test/bench/everyday')
  if (library === 'kafkajs')
    return [process.execPath, '--no-warnings', `${folder}/kafkajs.mjs`, await kafkajsPackages()]
  const python = await pythonPackages('confluent', { 'confluent-kafka': versions.confluentKafka })
  return [python, '-B', `${folder}/librdkafka.py`]
}

/**
 * A program with one producer and two groups. For each input line "RATE SECONDS", it produces records, waits until the
 * groups have them, and prints a line of JSON. It exits when its input ends.
 */
export class Application {
  readonly #child: ChildProcessByStdio<Writable, Readable, null>
  readonly #answers: AsyncIterator<string>

  constructor([file, ...args]: readonly string[], port: number, topic: string) {
    this.#child = spawn(file!, [...args, `localhost:${port}`, topic], { stdio: ['pipe', 'pipe', 'inherit'] })
    // Writing fails if the program has ended, which `run` reports.
    this.#child.stdin.on('error', () => {})
    this.#answers = createInterface({ input: this.#child.stdout })[Symbol.asyncIterator]()
  }

  /** Returns the times from the producer to the consumers in ascending order. */
  async run(rate: number, seconds: number): Promise<number[]> {
    this.#child.stdin.write(`${rate} ${seconds}\n`)
    const answer = await this.#answers.next()
    assert.ok(!answer.done, 'the clients have failed')
    const { expected, latenciesMs } = JSON.parse(answer.value) as { expected: number; latenciesMs: number[] }
    assert.equal(latenciesMs.length, expected, 'the groups did not get as many records as were produced')
    return latenciesMs.sort((left, right) => left - right)
  }

  close(): void {
    this.#child.kill()
  }
}
