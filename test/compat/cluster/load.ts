import assert from 'node:assert/strict'
import { Program, type ProgramOptions } from '../../harness/program.js'
import { Ledger } from '../../support/ledger/ledger.js'
import { eventually } from '../../support/wait.js'
import { kcat, SETTLE_MS } from '../mixed/mixed-cluster.js'

/** A client that keeps writing while nodes fail and restart. */
export interface Load {
  readonly name: string
  /** The number of records written so far. With kafkajs, only acknowledged records count. */
  written(): number
  /** Stops it. Throws if an acknowledged record was lost, duplicated, changed or reordered. */
  stop(): Promise<string>
}

/** Stops loads that are still running after a failed check. */
export function endLoads(): void {
  for (const program of started.splice(0)) program.kill()
}

const started: Program[] = []
/** A client works again when it has written this many records. */
const GOES_ON_RECORDS = 50
/** How long a client may take to finish its requests, ms. */
const STOP_TIMEOUT_MS = 150_000
/** The time between two records, ms. */
const KCAT_INTERVAL_MS = 10

function start(name: string, command: readonly string[], options: ProgramOptions = {}): Program {
  const program = new Program(name, command, { ...options, niceness: 0 })
  started.push(program)
  return program
}

/** Waits until every client has written more records. */
export async function goOn(loads: readonly Load[]): Promise<void> {
  const before = loads.map(load => load.written())
  await eventually(async () => {
    for (const [index, load] of loads.entries()) {
      const more = load.written() - before[index]!
      assert.ok(more >= GOES_ON_RECORDS, `${load.name} has written ${more} records since`)
    }
  }, SETTLE_MS)
}

/** kafkajs writes one record at a time with acks=all, and a group reads them. */
export function kafkajsLoad(bootstrap: string, topic: string, packages: string): Load {
  let acknowledged = 0
  let summary: LoadSummary | undefined
  const program = start('load-kafkajs', [process.execPath, 'load.mjs'], {
    cwd: packages,
    env: { COMPAT_BOOTSTRAP: bootstrap, COMPAT_TOPIC: topic, KAFKAJS_NO_PARTITIONER_WARNING: '1' },
    onLine: line => {
      const message = JSON.parse(line) as { acknowledged?: number; summary?: LoadSummary }
      acknowledged = message.acknowledged ?? acknowledged
      summary = message.summary ?? summary
    },
  })
  const stop = async () => {
    program.writeLine('stop')
    const code = await program.ended(STOP_TIMEOUT_MS)
    assert.ok(summary !== undefined, `kafkajs ended with status ${code} and no summary\n${program.lastLines()}`)
    const { acknowledged: count, longestGapMs, ...wrong } = summary
    assert.deepEqual(wrong, { failures: [], missing: [], doubled: 0, disordered: [], changed: [] })
    return `${count} records acknowledged, longest gap ${longestGapMs} ms`
  }
  return { name: 'kafkajs', written: () => acknowledged, stop }
}

interface LoadSummary {
  readonly acknowledged: number
  readonly longestGapMs: number
}

/** kcat (librdkafka) writes many records at a time with an idempotent producer. */
export function kcatLoad(bootstrap: string, topic: string): Load {
  const settings = ['acks=all', 'enable.idempotence=true', 'linger.ms=5', 'message.timeout.ms=120000']
  // The client gives up on a node that does not respond for this long.
  settings.push('socket.timeout.ms=10000', 'reconnect.backoff.max.ms=500')
  const flags = settings.flatMap(setting => ['-X', setting])
  const program = start('load-kcat', ['kcat', '-b', bootstrap, '-E', '-P', '-t', topic, '-K', ':', ...flags])
  let written = 0
  const timer = setInterval(() => {
    if (!program.child.stdin?.writable) return
    program.writeLine(`${written % 10}:load ${written}`)
    written++
  }, KCAT_INTERVAL_MS)
  const stop = async () => {
    clearInterval(timer)
    program.endInput()
    assert.equal(await program.ended(STOP_TIMEOUT_MS), 0, `kcat could not deliver all records\n${program.lastLines()}`)
    const read = await kcat(['-b', bootstrap, '-C', '-t', topic, '-e', '-q', '-f', '%p %s\n'])
    const values = read.split('\n').filter(line => line !== '')
    checkSequences(values, written)
    return `${written} records delivered`
  }
  return { name: 'librdkafka', written: () => written, stop }
}

/** Checks lines of the form `partition load number`: every number up to the count once, and in order for each key. */
export function checkSequences(lines: readonly string[], count: number): void {
  const originOf = (value: string) =>
    /^\d+$/.test(value) ? { order: { writer: `key ${Number(value) % 10}`, number: Number(value) } } : null
  const ledger = new Ledger('the load', { originOf })
  for (let number = 0; number < count; number++) ledger.acknowledge(String(number))
  ledger.verify(lines.map((line, at) => [at, line.split(' ')[2] ?? line]))
}
