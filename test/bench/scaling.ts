/** Measures one node at a usual size and at ten times that, for a table of test/bench/RESULTS.md. */

import assert from 'node:assert/strict'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { ApiVersions } from '#protocol/messages/api-versions.js'
import type { Peer } from '#src/peers/peer.js'
import { number } from '../harness/flags.js'
import { freePort } from '../harness/ports.js'
import { connectTo } from '../support/cluster-client.js'
import { OTTLA_MAIN, ottlaOf, type Running, removeDirectory, start } from './brokers.js'
import { formatCells, formatLine } from './cells.js'
import { readFlags, roundsFlag } from './flags.js'
import { describeRounds, medianCells, publish } from './page.js'
import { createPartitions, untilServed } from './partitions.js'
import { compileLoad, temporaryFolder } from './table.js'
import { runLoad } from './works.js'

const ABOUT = `Measures one node with 10,000 and with 100,000 partitions. Needs 6 GB of disk.`

const FLAGS = {
  partitions: number('measure N (a multiple of 100) and ten times N', 10_000),
  rounds: roundsFlag(3),
}

const PARTITIONS_OF_A_TOPIC = 50
const IDLE_MS = 3000
const LOAD_SECONDS = 5
const LOAD_MIB_MAX = 2048

/** The figures of one size. Each is printed when it is set. */
class Column {
  readonly values = new Map<string, string>()

  set(name: string, value: string): void {
    console.log(formatLine([name, value]))
    this.values.set(name, value)
  }
}

export async function scalingBench(args: readonly string[]): Promise<void> {
  const { values, usage } = readFlags('scaling', ABOUT, FLAGS, args)
  const { partitions, rounds } = values
  assert.ok(partitions > 0 && partitions % 100 === 0, usage)
  const folder = temporaryFolder()
  const load = compileLoad(folder)
  let names: readonly string[] = []
  const measure = (count: number) =>
    medianCells(rounds, async () => {
      const column = await measureNode(load, join(folder, 'node'), count)
      names = [...column.values.keys()]
      return [...column.values.values()]
    })
  const [usual, large] = [await measure(partitions), await measure(10 * partitions)]
  const rows = names.map((name, index) => [name, usual[index]!, large[index]!])
  publish('scaling', formatCells(['Work', 'Usual', 'Ten times'], rows), describeRounds(rounds))
}

async function measureNode(load: string, directory: string, partitions: number): Promise<Column> {
  const kind = ottlaOf('Ottla', OTTLA_MAIN, await freePort())
  const producers = partitions / 100
  const topics = partitions / PARTITIONS_OF_A_TOPIC
  const options = {
    'num.partitions': String(producers),
    listeners: `PLAINTEXT://localhost:${kind.port},CONTROLLER://localhost:0`,
  }
  const column = new Column()
  column.set('**Partitions**', whole(partitions))
  const timed = async (name: string, work: () => Promise<void>) => {
    const startedAt = performance.now()
    await work()
    column.set(name, `${((performance.now() - startedAt) / 1000).toFixed(1)} s`)
  }
  let node = await start(kind, directory, options)
  const stop = async () => {
    await node.stop()
    assert.equal(node.process.exitCode, 0)
  }
  await timed('create them', () =>
    createPartitions(kind.port, topics, PARTITIONS_OF_A_TOPIC).then(() =>
      untilServed(kind.port, topics, PARTITIONS_OF_A_TOPIC),
    ),
  )
  await timed('first stop, which creates and syncs the rest of their files', stop)
  await timed('start, until all are served', async () => {
    node = await start(kind, directory, options)
    await untilServed(kind.port, topics, PARTITIONS_OF_A_TOPIC)
  })
  await pause(IDLE_MS)
  column.set('resident memory', `${whole(node.residentMib())} MiB`)
  const peers = await holdConnections(node, partitions / 10, column)
  await measureLoad(load, node, producers, column)
  assert.ok(peers.every(peer => !peer.isClosed))
  for (const peer of peers) peer.close()
  await timed('stop after this load', stop)
  removeDirectory(directory)
  return column
}

async function holdConnections(node: Running, count: number, column: Column): Promise<Peer[]> {
  const peers: Peer[] = []
  const startedAt = performance.now()
  while (peers.length < count) {
    const peer = await connectTo(node.kind.port, { clientId: 'bench' })
    await peer.send(ApiVersions, 0, {})
    peers.push(peer)
  }
  column.set('**Idle connections**', whole(count))
  column.set('open them one by one, with a request each', `${((performance.now() - startedAt) / 1000).toFixed(1)} s`)
  column.set('resident memory with them', `${whole(node.residentMib())} MiB`)
  return peers
}

async function measureLoad(load: string, node: Running, producers: number, column: Column): Promise<void> {
  const run = (args: string) => runLoad(load, node, 'load', `${args} --mib ${LOAD_MIB_MAX}`.split(' '), LOAD_SECONDS)
  const megabytes = (mib: number) => `${whole(mib * 1.048576)} MB/s`
  const written = await run(`produce --conns ${producers} --depth 1 --batch 65536 --record 1024`)
  column.set('**Producers**, each with a connection and one more partition', whole(producers))
  column.set('write 64 KiB batches at full speed', megabytes(written.mib_s))
  column.set('p99 latency of these writes', `${whole(written.p99_ms)} ms`)
  column.set('resident memory after them', `${whole(node.residentMib())} MiB`)
  column.set('read them, 1 MiB at a time', megabytes((await run('fetch --fetch-max 1048576')).mib_s))
}

function whole(value: number): string {
  return Math.round(value).toLocaleString('en-US')
}
