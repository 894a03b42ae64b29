/** For benchmarks that measure whole runs of commands against a filled topic. */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { Produce } from '#protocol/messages/produce.js'
import type { Peer } from '#src/peers/peer.js'
import { runOrThrow } from '../harness/process.js'

/** Runs a command with GNU time, whose report goes into `folder`. */
export async function timeCommand(command: readonly string[], folder: string) {
  const report = join(folder, 'time')
  const { stdout } = await runOrThrow('time', ['-f', '%e %U %S %M', '-o', report, ...command], { timeoutMs: 3_600_000 })
  const [seconds = 0, user = 0, system = 0, kib = 0] = readFileSync(report, 'utf8').split(' ').map(Number)
  return { stdout, seconds, cpuSeconds: user + system, peakMib: kib / 1024 }
}

/** Sends one request with the first batch for partition 0, the second for partition 1, and so on. */
export async function produceToEach(peer: Peer, name: string, batches: readonly Uint8Array[]): Promise<void> {
  const topicData = [{ name, partitionData: batches.map((records, index) => ({ index, records })) }]
  const { responses } = await peer.send(Produce, 12, { acks: 1, timeoutMs: 30_000, topicData })
  for (const { errorCode } of responses[0]!.partitionResponses) assert.equal(errorCode, 0)
}
