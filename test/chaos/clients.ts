import { copyFileSync, renameSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { confluentPython } from '../compat/suites/confluent.js'
import { kafkajsPackages } from '../compat/suites/kafkajs.js'
import { Program } from '../harness/program.js'
import type { ChaosEvent } from './history.js'

/** How long a client may take to complete its pending requests, ms. Slightly longer than its own limit. */
const STOP_MS_MAX = 80_000

export type ClientName = 'kafkajs' | 'librdkafka'

/** A process with real clients. */
export interface ClientProgram {
  readonly name: ClientName
  /** Asks it to stop. Resolves when all pending requests are complete. */
  stop(): Promise<void>
  kill(): void
}

interface Command {
  readonly command: string
  readonly args: readonly string[]
  readonly cwd: string
}

/** The command for a client program. Installs what it needs. */
async function commandOf(name: ClientName): Promise<Command> {
  const clients = resolve('test/chaos/clients')
  if (name === 'kafkajs') {
    // Node.js searches for packages relative to the program.
    const cwd = await kafkajsPackages()
    // Replace the script atomically, because another suite may be starting it right now.
    const copy = join(cwd, `chaos-${process.pid}.mjs`)
    copyFileSync(join(clients, 'kafkajs.mjs'), copy)
    renameSync(copy, join(cwd, 'chaos.mjs'))
    return { command: process.execPath, args: ['chaos.mjs'], cwd }
  }
  const command = await confluentPython()
  return { command, args: ['-B', '-u', 'librdkafka.py'], cwd: clients }
}

interface ClientSetting {
  readonly bootstrap: string
  /** Gets the log of the program. */
  readonly folder: string
  readonly changesTopics: boolean
  readonly isKafka?: boolean | undefined
  /** The pause of a writer after each record, if not the usual one. */
  readonly pauseMs: number | undefined
}

/** Starts a program that writes and reads the topic with its name. */
export async function startClient(
  name: ClientName,
  { bootstrap, folder, changesTopics, pauseMs, isKafka }: ClientSetting,
  say: (event: ChaosEvent) => void,
): Promise<ClientProgram> {
  const { command, args, cwd } = await commandOf(name)
  const env = {
    CHAOS_BOOTSTRAP: bootstrap,
    CHAOS_TOPIC: name,
    CHAOS_CHANGES_TOPICS: String(changesTopics),
    CHAOS_PAUSE_MS: pauseMs?.toString(),
    CHAOS_IS_KAFKA: String(isKafka),
    KAFKAJS_NO_PARTITIONER_WARNING: '1',
  }
  let isDone = false
  const onLine = (line: string) => {
    const event = JSON.parse(line) as ChaosEvent | { e: 'done' }
    if (event.e === 'done') isDone = true
    else say(event)
  }
  const logFile = join(folder, `${name}.log`)
  const program = new Program(name, [command, ...args], { cwd, env, logFile, onLine, niceness: 0 })
  void program.exited.then(status => {
    const how = program.child.signalCode ?? status
    if (!isDone) say({ e: 'wrong', what: `${name} ended with ${how} before its requests were complete: see ${folder}` })
  })
  const stop = async () => {
    program.writeLine('stop')
    await program.ended(STOP_MS_MAX)
  }
  return { name, stop, kill: () => program.kill() }
}
