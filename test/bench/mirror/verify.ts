/** Measures how long `ottla mirror verify` takes when source and target are equal and the mirror has stopped. */
import assert from 'node:assert/strict'
import { until } from '../../support/wait.js'
import { OTTLA_MAIN, OTTLA_NODE, readPeakMib } from '../brokers.js'
import { type Cells, formatCells } from '../cells.js'
import { describeRounds, medianCells, publish } from '../page.js'
import { runLoad } from '../works.js'
import { readOutput, Setup } from './setup.js'

const TOPIC = 'events'
const MIB = 2048

export async function measureVerify(load: string, rounds: number): Promise<void> {
  await using setup = await Setup.start(load, 1, [TOPIC])
  await runLoad(load, setup.source, TOPIC, ['produce', '--mib', `${MIB}`], 3600)
  const records = await setup.countOffsets('source', TOPIC)
  const mirror = setup.startMirror(TOPIC)
  await setup.untilOffsets('target', TOPIC, records, mirror)
  await mirror.stop()

  const header = ['Data', 'Time', 'MiB/s', 'CPU time', 'Peak memory']
  const cells = await medianCells(rounds, () => timeVerify(setup, records))
  publish(null, formatCells(header, [cells]), describeRounds(rounds))
}

async function timeVerify(setup: Setup, records: number): Promise<Cells> {
  const begun = performance.now()
  const verify = setup.spawn(OTTLA_NODE, [OTTLA_MAIN, 'mirror', 'verify', '-b', setup.addresses.target])
  let [cpuSeconds, peakMib] = [0, 0]
  const sample = () => {
    try {
      ;[cpuSeconds, peakMib] = [verify.cpuSeconds(), readPeakMib(verify)]
    } catch {
      // The process has ended, so the previous sample is the last one.
    }
    return verify.process.exitCode
  }
  const status = await until(sample, code => code !== null, { what: 'its end', timeoutMs: 1_800_000, pause: 20 })
  const seconds = (performance.now() - begun) / 1000
  assert.equal(status, 0, readOutput(verify))
  assert.match(readOutput(verify), new RegExp(` ${records} equal records`))

  const times = [`${seconds.toFixed(1)} s`, (MIB / seconds).toFixed(0), `${cpuSeconds.toFixed(1)} s`]
  return [`${MIB / 1024} GiB`, ...times, `${peakMib.toFixed(0)} MiB`]
}
