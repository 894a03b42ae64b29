import assert from 'node:assert/strict'
import { resolve } from 'node:path'
import { confluentPython } from '../../compat/suites/confluent.js'
import { kafkajsPackages } from '../../compat/suites/kafkajs.js'
import { startDialog } from '../dialog.js'

export type Library = 'librdkafka' | 'kafkajs'

/** Installs a library, and returns the command of its program for a benchmark. */
export async function installLibrary(library: Library, benchmark = 'everyday'): Promise<string[]> {
  const folder = resolve('test/bench', benchmark)
  if (library === 'kafkajs')
    return [process.execPath, '--no-warnings', `${folder}/kafkajs.mjs`, await kafkajsPackages()]
  const python = await confluentPython()
  return [python, '-B', `${folder}/librdkafka.py`]
}

/**
 * A program with one producer and two groups. For each input line "RATE SECONDS", it produces records, waits until the
 * groups have them, and prints a line of JSON. It exits when its input ends.
 */
export class Application {
  readonly #dialog: ReturnType<typeof startDialog>

  constructor([file, ...args]: readonly string[], port: number, topic: string) {
    this.#dialog = startDialog(file!, [...args, `localhost:${port}`, topic])
  }

  /** Returns the times from the producer to the consumers in ascending order. */
  async run(rate: number, seconds: number): Promise<number[]> {
    const answer = await this.#dialog.ask(`${rate} ${seconds}`)
    const { expected, latenciesMs } = JSON.parse(answer) as { expected: number; latenciesMs: number[] }
    assert.equal(latenciesMs.length, expected, 'the groups did not get as many records as were produced')
    return latenciesMs.sort((left, right) => left - right)
  }

  close(): void {
    this.#dialog.close()
  }
}
