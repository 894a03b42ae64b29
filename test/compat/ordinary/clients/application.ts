import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { logPath } from '../../../harness/folders.js'
import { Program } from '../../../harness/program.js'
import { compatDirectory } from '../../broker.js'
import { pythonPackages } from '../../cache.js'
import { kafkajsPackages } from '../../suites/kafkajs.js'
import { versions } from '../../versions.js'
import type { ClientEvent, ClientSetup, Command, Reply } from './commands.js'

export const LIBRARIES = ['kafkajs', 'librdkafka'] as const
export type Library = (typeof LIBRARIES)[number]

/** The error of a command that has not ended in time. */
export const NO_ANSWER = 'no answer'

/** The folder with kafkajs, and the interpreter with librdkafka. */
export interface InstalledLibraries {
  readonly packages: string
  readonly python: string
}

export async function installLibraries(): Promise<InstalledLibraries> {
  const python = await pythonPackages('confluent', { 'confluent-kafka': versions.recordedConfluentKafka })
  return { packages: await kafkajsPackages(), python }
}

/** A process with a default producer, an idempotent producer and a group consumer of one library. */
export class Application {
  readonly program: Program
  /** The keys that the group consumer has received. */
  readonly delivered = new Set<string>()
  readonly consumerErrors = new Set<string>()
  readonly #waiting = new Map<number, (reply: Reply) => void>()
  #nextId = 0

  constructor(name: string, library: Library, { packages, python }: InstalledLibraries, setup: ClientSetup) {
    const command =
      library === 'kafkajs'
        ? [process.execPath, fileURLToPath(new URL('kafkajs.js', import.meta.url))]
        : [python, '-B', join(compatDirectory, 'ordinary', 'clients', 'librdkafka.py')]
    rmSync(logPath(`${name}-${library}`), { force: true })
    this.program = new Program(`${name}-${library}`, [...command, JSON.stringify(setup)], {
      cwd: packages,
      env: { KAFKAJS_NO_PARTITIONER_WARNING: '1' },
      onLine: line => this.#receive(JSON.parse(line)),
    })
  }

  /** Runs a command. Throws if the process has ended. */
  async ask(command: Command, timeoutMs: number): Promise<Reply> {
    const id = this.#nextId++
    this.program.assertRunning()
    this.program.writeLine(JSON.stringify({ id, ...command }))
    const timer = setTimeout(() => this.#receive({ event: 'reply', id, error: NO_ANSWER }), timeoutMs)
    const reply = await new Promise<Reply>(resolve => this.#waiting.set(id, resolve))
    clearTimeout(timer)
    this.#waiting.delete(id)
    return reply
  }

  #receive(event: ClientEvent): void {
    if (event.event === 'reply') this.#waiting.get(event.id)?.(event)
    else if (event.event === 'consumer-error') this.consumerErrors.add(event.error)
    else for (const key of event.keys) this.delivered.add(key)
  }
}
