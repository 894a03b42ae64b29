import { spawn } from 'node:child_process'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { compatDirectory, kafkaJars } from '../broker.js'
import { type Case, toJson } from './cases.js'

export interface KafkaResponse {
  readonly result?: unknown
  /** The exception, if the assignor has thrown one. */
  readonly error?: string
}

export interface KafkaAssignors {
  /** Calls may overlap. */
  ask(input: Case): Promise<KafkaResponse>
  /** Assigns the group of the latest `ask` again, and returns the time in ms. */
  timeLatest(): Promise<number>
  stop(): void
}

/** Starts Assign.java with the classes of Kafka's broker. */
export async function startKafkaAssignors(command: string, javaFlags: readonly string[]): Promise<KafkaAssignors> {
  const program = ['-cp', await kafkaJars(), join(compatDirectory, 'assignors', 'Assign.java')]
  const java = spawn(command, [...javaFlags, ...program], { stdio: ['pipe', 'pipe', 'inherit'] })
  const lines = createInterface({ input: java.stdout })[Symbol.asyncIterator]()
  // If Java ends, `ask` reports it.
  java.stdin.on('error', () => {})
  const call = async <T>(request: object): Promise<T> => {
    java.stdin.write(`${toJson(request)}\n`)
    const line = await lines.next()
    if (line.done) throw new Error('Assign.java has ended')
    return JSON.parse(line.value) as T
  }
  return {
    ask: call<KafkaResponse>,
    timeLatest: () => call<number>({}),
    stop: () => void java.kill(),
  }
}
