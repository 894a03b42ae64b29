/** `--waits`: how long another client waits for a node while people filter, export and import. It needs Linux and curl. */
import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { buildBatch } from '#protocol/records/build.js'
import type { ScanStep } from '#src/services/console/api/messages/types.js'
import { runOrThrow } from '../../harness/process.js'
import { produceBatch } from '../../support/clients/partition-requests.js'
import { connectTo } from '../../support/cluster-client.js'
import { readPeakMib } from '../brokers.js'
import { formatCells } from '../cells.js'
import { Figures, temporaryFolder } from '../table.js'
import { median } from '../works.js'

const PAUSE_MS = 2
const FIGURES = ['time', 'longest wait', 'peak memory']

export interface BusyNode {
  readonly pid: number
  readonly brokers: string
  readonly consoleUrl: string
  /** The command line of `ottla` with these arguments, for this node and its registry. */
  ottla(...args: string[]): string[]
}

/** Returns the table. The node has the payments in `payments`, and the empty topics `copies`, `large` and `bystander`. */
export async function measureWaits(node: BusyNode, filter: string, rounds: number): Promise<string> {
  const folder = temporaryFolder()
  const run = ([command, ...args]: string[]) => runOrThrow(command!, args, { timeoutMs: 3_600_000 })
  const post = async (path: string, body: object) => {
    const init = { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) }
    const response = await fetch(`${node.consoleUrl}/api/${path}`, init)
    assert.ok(response.ok, `${path}: status ${response.status}`)
    return response.json()
  }
  const search = async (topic: string, request: object) => {
    for (let step: Partial<ScanStep> = {}; step.ahead !== 0;) {
      step = (await post(`messages/scan?topic=${topic}`, { ...request, cursor: step.to })) as ScanStep
    }
  }
  const save = async (topic: string, format: string) => {
    const { ticket } = (await post(`messages/exports?topic=${topic}`, { format })) as { ticket: string }
    const url = `${node.consoleUrl}/api/messages/download?ticket=${ticket}`
    // Another process downloads, so that its work does not count as a wait of the client in this one.
    await run(['curl', '--fail', '--silent', '--noproxy', '*', '--output', join(folder, `${topic}.${format}`), url])
  }
  await writeLargeBatches(node)
  const works: Record<string, () => Promise<unknown>> = {
    nothing: () => sleep(3000),
    'console: filter': () => search('payments', { filter }),
    'console: export as JSON Lines': () => save('payments', 'jsonl'),
    'console: export as CSV': () => save('payments', 'csv'),
    'console: filter batches of 30 MB': () => search('large', { filter: 'size(value.numbers) == 1' }),
    'console: export batches of 30 MB': () => save('large', 'jsonl'),
    'consume --filter': () => run(node.ottla('consume', 'payments', '--filter', filter)),
    'produce, JSON Lines': () =>
      run(node.ottla('produce', 'copies', '--allow-expiry', '--file', join(folder, 'payments.jsonl'))),
  }
  const figures = new Figures()
  for (let round = 0; round < rounds; round++) {
    for (const [name, work] of Object.entries(works)) {
      for (const [at, value] of (await observe(node, work)).entries()) figures.add(FIGURES[at]!, name, value)
    }
  }
  const rows = Object.keys(works).map(name => {
    const [seconds = [], waits = [], mib = []] = FIGURES.map(figure => figures.of(figure).get(name)!)
    const longest = [median(waits), Math.max(...waits)].map(ms => `${ms.toFixed(0)} ms`).join(', ')
    return [name, `${median(seconds).toFixed(1)} s`, longest, `${median(mib).toFixed(0)} MiB`]
  })
  return formatCells(['Work', 'Time', 'Longest wait: median, maximum', 'Peak memory of the node'], rows)
}

/** Each batch is small on disk, and inflates to 15 records of 2 MB. */
async function writeLargeBatches({ brokers }: BusyNode): Promise<void> {
  const value = Buffer.from(JSON.stringify({ numbers: Array(300_000).fill(123456) }))
  const records = buildBatch({ compression: 'gzip', records: Array(15).fill({ timestamp: 0, key: null, value }) })
  const peer = await connectTo(brokers)
  for (let count = 0; count < 2; count++) await send(peer, 'large', records)
  peer.close()
}

async function send(peer: Awaited<ReturnType<typeof connectTo>>, name: string, records: Uint8Array): Promise<void> {
  assert.equal((await produceBatch(peer, [name, 0], records, { version: 12, acks: 1 })).errorCode, 0)
}

/** Returns the values of FIGURES. The other client writes one record after the other. */
async function observe({ pid, brokers }: BusyNode, work: () => Promise<unknown>): Promise<number[]> {
  const peer = await connectTo(brokers)
  const records = buildBatch({ records: [{ timestamp: 0, key: null, value: Buffer.from('other') }] })
  await send(peer, 'bystander', records)
  // This resets the peak of the resident memory.
  writeFileSync(`/proc/${pid}/clear_refs`, '5')
  const startMs = performance.now()
  let [isDone, longestMs] = [false, 0]
  const write = async () => {
    while (!isDone) {
      const sentMs = performance.now()
      await send(peer, 'bystander', records)
      longestMs = Math.max(longestMs, performance.now() - sentMs)
      await sleep(PAUSE_MS)
    }
  }
  await Promise.all([write(), work().finally(() => (isDone = true))])
  peer.close()
  return [(performance.now() - startMs) / 1000, longestMs, readPeakMib({ pid })]
}
