import { type ChildProcessByStdio, spawn } from 'node:child_process'
import { join, resolve } from 'node:path'
import { createInterface } from 'node:readline'
import type { Readable, Writable } from 'node:stream'
import { goCommand } from '../../compat/cache.js'
import { runOrThrow } from '../../harness/process.js'

export const PARTITIONS = 100

interface Produced {
  readonly records: number
  /** From the first record until each group had the last. */
  readonly seconds: number
  /** The 99th percentile of the time until a record was acknowledged. */
  readonly p99Ms: number
}

/** Compiles clients.go with the franz-go of the compatibility suite, and returns the path of the program. */
export async function compileClients(folder: string): Promise<string> {
  const program = join(folder, 'clients')
  const { go, env } = await goCommand()
  const args = ['build', '-o', program, resolve('test/bench/production/clients.go')]
  await runOrThrow(go, args, { cwd: 'test/compat/clients/franz-go', env, timeoutMs: 900_000 })
  return program
}

/** A process of clients.go, with the producers and consumers of one topic. */
export class Clients {
  readonly #child: ChildProcessByStdio<Writable, Readable, null>
  readonly #answers: AsyncIterator<string>

  /** With `authorityFile`, the clients use TLS. */
  constructor(program: string, port: number, topic: string, authorityFile = '') {
    const args = [`-broker=localhost:${port}`, `-topic=${topic}`, `-partitions=${PARTITIONS}`, `-ca=${authorityFile}`]
    this.#child = spawn(program, args, { stdio: ['pipe', 'pipe', 'inherit'] })
    // Writing fails if the program has ended, which `#ask` reports.
    this.#child.stdin.on('error', () => {})
    this.#answers = createInterface({ input: this.#child.stdout })[Symbol.asyncIterator]()
  }

  async joinGroups(count: number): Promise<void> {
    await this.#ask(`join ${count}`)
  }

  /** Produces `rate` records per second, or as many as possible with 0. Rejects unless each group gets them all. */
  async produceDuring(rate: number, work: () => Promise<unknown>): Promise<Produced> {
    await this.#ask(`start ${rate}`)
    await work()
    return JSON.parse(await this.#ask('stop')) as Produced
  }

  async readAll(): Promise<void> {
    await this.#ask('read')
  }

  close(): void {
    this.#child.kill()
  }

  async #ask(command: string): Promise<string> {
    this.#child.stdin.write(`${command}\n`)
    const answer = await this.#answers.next()
    if (answer.done) throw new Error(`the clients failed at "${command}"`)
    return answer.value
  }
}
