import { join, resolve } from 'node:path'
import { goCommand } from '../../compat/cache.js'
import { runOrThrow } from '../../harness/process.js'
import { startDialog } from '../dialog.js'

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
  readonly #dialog: ReturnType<typeof startDialog>

  /** With `authorityFile`, the clients use TLS. */
  constructor(program: string, port: number, topic: string, authorityFile = '') {
    const args = [`-broker=localhost:${port}`, `-topic=${topic}`, `-partitions=${PARTITIONS}`, `-ca=${authorityFile}`]
    this.#dialog = startDialog(program, args)
  }

  async joinGroups(count: number): Promise<void> {
    await this.#dialog.ask(`join ${count}`)
  }

  /** Produces `rate` records per second, or as many as possible with 0. Rejects unless each group gets them all. */
  async produceDuring(rate: number, work: () => Promise<unknown>): Promise<Produced> {
    await this.#dialog.ask(`start ${rate}`)
    await work()
    return JSON.parse(await this.#dialog.ask('stop')) as Produced
  }

  async readAll(): Promise<void> {
    await this.#dialog.ask('read')
  }

  close(): void {
    this.#dialog.close()
  }
}
