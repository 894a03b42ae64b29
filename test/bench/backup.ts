import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { buildBatch } from '#protocol/records/build.js'
import { succeeds, systemPackages } from '../compat/cache.js'
import { number } from '../harness/flags.js'
import { freePort } from '../harness/ports.js'
import { runOrThrow } from '../harness/process.js'
import { connectTo } from '../support/cluster-client.js'
import { spawnBroker } from '../support/spawned-broker.js'
import { eventually } from '../support/wait.js'
import { withoutSyncs } from './brokers.js'
import { formatCells } from './cells.js'
import { produceToEach, timeCommand } from './commands.js'
import { readFlags } from './flags.js'
import { describeRounds, publish } from './page.js'
import { Figures, temporaryFolder } from './table.js'

const OTTLA = [process.execPath, 'dist/bundle/main.cjs']
const MIB = 1024 * 1024
const PARTITIONS = 8
const RECORD_BYTES = 1024
const PAIRS = [
  ['backup', 'kcat into a file'],
  ['backup', 'kcat without output'],
  ['restore', 'cp'],
] as const

const ABOUT = `Compares 'ottla backup' into a folder with kcat, which writes the values of the same topic to a file, and 'ottla restore'
with cp of the same backup. All end when their files are synced. A further row has kcat without any output. Figures are
medians of alternating runs of whole processes.`

const FLAGS = {
  mib: number('the size of the topic', 1024),
  'batch-kib': number('the size of its batches', 16),
  rounds: number('the number of rounds', 5),
}

export async function backupBench(args: readonly string[]): Promise<void> {
  const { values, usage } = readFlags('backup', ABOUT, FLAGS, args)
  const { mib, 'batch-kib': batchKib, rounds } = values
  assert.ok(mib >= PARTITIONS && rounds >= 1 && Number.isInteger(batchKib) && batchKib >= 1 && batchKib <= 512, usage)
  await systemPackages([
    { packages: ['time'], present: () => succeeds('time', ['true']) },
    { packages: ['kcat'], present: () => succeeds('kcat', ['-V']) },
  ])
  const folder = temporaryFolder()
  const [backup, target] = [join(folder, 'backup'), join(folder, 'target')]
  const node = await spawnBroker({ port: await freePort(), data: join(folder, 'data'), overrides: withoutSyncs() })
  const address = `127.0.0.1:${node.port}`
  await fill(address, mib, batchKib)
  // Without these options, kcat pauses whenever its queue is full, and waits at the end of each partition.
  const eager = ['fetch.wait.max.ms=1', 'queued.min.messages=10000000', 'queued.max.messages.kbytes=2097151']
  const kcat = ['kcat', '-b', address, '-C', '-t', 'events', '-e', '-q', ...eager.flatMap(option => ['-X', option])]
  const commands = {
    'kcat without output': [...kcat, '-f', ''],
    'kcat into a file': ['sh', '-c', '"$@" > "$0" && sync "$0"', target, ...kcat],
    backup: [...OTTLA, 'backup', backup, '-b', address, '--no-group'],
    cp: ['sh', '-c', 'cp -r --reflink=never "$0" "$1" && find "$1" -exec sync {} +', backup, target],
    restore: [...OTTLA, 'restore', backup, '--data', target],
  }
  const figures = new Figures()
  for (let round = 0; round < rounds; round++) {
    rmSync(backup, { recursive: true, force: true })
    for (const [name, command] of Object.entries(commands)) {
      rmSync(target, { recursive: true, force: true })
      await runOrThrow('sync', ['--file-system', folder], { timeoutMs: 600_000 })
      const { seconds, cpuSeconds, peakMib } = await timeCommand(command, folder)
      figures.add('speed', name, mib / seconds)
      figures.add('CPU', name, cpuSeconds)
      figures.add('memory', name, peakMib)
    }
  }
  await node.end()
  const of = (figure: string, name: string): number => figures.median(figure, name)
  const cells = (name: string) => [name, of('speed', name).toFixed(0), `${of('CPU', name).toFixed(1)} s`]
  const rows = PAIRS.map(([ours, theirs]) => [
    ...cells(ours),
    `${of('memory', ours).toFixed(0)} MiB`,
    ...cells(theirs),
    (of('speed', ours) / of('speed', theirs)).toFixed(2),
  ])
  const header = ['Work', 'MiB/s', 'CPU', 'Peak memory', 'Beside', 'MiB/s', 'CPU', 'Ratio']
  publish(null, formatCells(header, rows), `${describeRounds(rounds)} with ${mib} MiB`)
}

async function fill(address: string, mib: number, batchKib: number): Promise<void> {
  await runOrThrow(OTTLA[0]!, [OTTLA[1]!, 'topics', 'create', 'events', '--partitions', `${PARTITIONS}`, '-b', address])
  const record = () => ({ key: null, value: randomBytes(RECORD_BYTES - 10), timestamp: Date.now() })
  const records = buildBatch({ records: Array.from({ length: batchKib }, record) })
  const peer = await connectTo(address)
  const send = () => produceToEach(peer, 'events', Array(PARTITIONS).fill(records))
  await eventually(send)
  for (let requests = 1; requests * PARTITIONS * records.length < mib * MIB; requests++) await send()
  peer.close()
}
