/** The pause lasts from the end of the source's producer until each partition of the target has acknowledged a record. */
import assert from 'node:assert/strict'
import { PartitionClient } from '../../compat/backup/partition-client.js'
import { runOrThrow } from '../../harness/process.js'
import { OTTLA_MAIN, OTTLA_NODE, readPeakMib } from '../brokers.js'
import { type Cells, formatCells } from '../cells.js'
import { describeRounds, medianCells, publish } from '../page.js'
import { runLoad } from '../works.js'
import { PARTITIONS, RECORDS_PER_MIB, Setup, STEADY_MIB_PER_SECOND } from './setup.js'

const TOPIC = 'events'
const FOLLOWING_SECONDS = 15

export async function measureMove(load: string, gib: number, rounds: number): Promise<void> {
  const header = ['Data', 'First copy', 'Its CPU time', 'Peak memory', 'Pause of producers']
  publish(null, formatCells(header, [await medianCells(rounds, () => move(load, gib))]), describeRounds(rounds))
}

async function move(load: string, gib: number): Promise<Cells> {
  await using setup = await Setup.start(load, 3, [TOPIC])
  await runLoad(load, setup.source, TOPIC, ['produce', '--mib', `${gib * 1024}`], 3600)
  const filled = await setup.countOffsets('source', TOPIC)
  const mirror = setup.startMirror(TOPIC, '--replication-factor', '1')
  const firstCopy = await time(() => setup.untilOffsets('target', TOPIC, filled, mirror))
  const cpu = `${mirror.cpuSeconds().toFixed(1)} s`
  const producer = await setup.startProducer(TOPIC)
  await setup.untilOffsets(
    'source',
    TOPIC,
    filled + FOLLOWING_SECONDS * STEADY_MIB_PER_SECOND * RECORDS_PER_MIB,
    producer,
  )
  const memory = `${readPeakMib(mirror).toFixed(0)} MiB`
  using client = new PartitionClient(setup.addresses.target)
  let offsets: number[] = []
  const pause = await time(async () => {
    await producer.stop('SIGKILL')
    await runOrThrow(OTTLA_NODE, [OTTLA_MAIN, 'mirror', 'promote', '--yes', '-b', setup.addresses.target])
    const records = [{ key: null, value: Buffer.from('moved') }]
    offsets = await Promise.all(PARTITIONS.map(partition => client.produceOnce(TOPIC, partition, records)))
  })
  assert.deepEqual(offsets, await setup.readEnds('source', TOPIC))
  return [`${gib} GiB`, firstCopy, cpu, memory, pause]
}

async function time(body: () => Promise<void>): Promise<string> {
  const begun = performance.now()
  await body()
  return `${((performance.now() - begun) / 1000).toFixed(1)} s`
}
