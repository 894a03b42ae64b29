import assert from 'node:assert/strict'
import { join } from 'node:path'
import { Program } from '../../harness/program.js'
import { eventually } from '../../support/wait.js'
import { compatDirectory } from '../broker.js'
import { confluentPython } from '../suites/confluent.js'
import type { Login } from './login.js'

const WAIT_MS_MAX = 120_000

type Event = { committed: number } | { partition: number; read: number } | { error: string }

/**
 * Runs the body while librdkafka writes transactions to an empty topic with three partitions and reads them. Throws
 * unless it reads exactly the committed records. Returns the errors that the clients reported.
 *
 * The body gets a function that waits for ten more commits.
 */
export async function underLoad(
  login: Login,
  topic: string,
  body: (progress: () => Promise<void>) => Promise<void>,
): Promise<string[]> {
  const committed: number[] = []
  const read: number[][] = [[], [], []]
  const errors: string[] = []
  const script = join(compatDirectory, 'clients', 'confluent', 'transaction_load.py')
  const program = new Program('security-load', [await confluentPython(), '-B', script, JSON.stringify(login), topic], {
    onLine: line => {
      const event = JSON.parse(line) as Event
      if ('error' in event) errors.push(event.error)
      else if ('committed' in event) committed.push(event.committed)
      else read[event.partition]!.push(event.read)
    },
  })
  const progress = async () => {
    const wanted = committed.length + 10
    await eventually(
      async () => assert.ok(committed.length >= wanted || !program.isRunning, `no commits: see ${program.logFile}`),
      WAIT_MS_MAX,
    )
    program.assertRunning()
  }
  try {
    await progress()
    await body(progress)
    await progress()
    program.endInput()
    assert.equal(await program.ended(WAIT_MS_MAX), 0, `see ${program.logFile}`)
  } finally {
    program.kill()
  }
  assert.deepEqual(read, [committed, committed, committed])
  return errors
}
