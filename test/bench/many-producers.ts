/*
 * 1,000 producers have one connection and one partition each, and wait for each response. At full speed, a request
 * queues behind those of all other producers, so its latency mostly reflects the throughput. At a fixed rate, the
 * latency shows the broker's pauses.
 */
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { number } from '../harness/flags.js'
import { atEnd } from '../support/system/at-end.js'
import { rotate, warmUp } from './alternate.js'
import { kindsBeside } from './beside.js'
import { discard, kafka, ottla, type Running, start } from './brokers.js'
import { BESIDE, positive, readFlags, roundsFlag, SKIP_KAFKA } from './flags.js'
import { describeRounds } from './page.js'
import { createTopics } from './partitions.js'
import { MIB, requireFreeSpace } from './production/rounds.js'
import { compileLoad, Measurements, publishRows, temporaryFolder } from './table.js'
import { measure, p50, p99, perCpu, rate, runLoad, type Work } from './works.js'

const PRODUCERS = 1000
const TOPIC = 'many'
const ARGS = 'produce --depth 1 --batch 65536 --record 1024'.split(' ')
const PACED_MIB = 50
const SEGMENT_MIB = 16
/** A log keeps this share of a segment, so retention deletes a segment soon after the roll. */
const RETAINED_SHARE = 1 / 16

const ABOUT = `1,000 producers write at full speed until all their logs have rolled and lost their first segment.
One broker runs at a time: each turn starts it on an empty folder, warms it up, measures it and removes its files.`

const FLAGS = {
  rounds: roundsFlag(3),
  gib: positive('the volume of a measurement; it must be well above that of 1,000 segments', 36),
  'segment-mib': positive('the size of a segment', SEGMENT_MIB),
  seconds: positive('the time limit of a measurement', 240),
  warm: number("seconds of load before each turn, for Kafka's compiler; Ottla gets less", 30),
  beside: BESIDE,
  'skip-kafka': SKIP_KAFKA,
}

function workOf(name: string, args: readonly string[], figures: Work['figures'], segmentMib = SEGMENT_MIB): Work {
  const bytes = segmentMib * MIB
  const configs = { 'segment.bytes': String(bytes), 'retention.bytes': String(bytes * RETAINED_SHARE) }
  return {
    name: `1,000 producers of 64 KiB, ${name}`,
    topic: TOPIC,
    args: [...ARGS, '--conns', String(PRODUCERS), ...args],
    figures,
    startsClean: true,
    async prepare(load, broker) {
      await createTopics(broker.kind.port, [TOPIC], PRODUCERS, 1, undefined, configs)
      await runLoad(load, broker, TOPIC, ['ready'], 60)
    },
  }
}

export const MANY_PRODUCER_WORKS: readonly Work[] = [
  workOf(`${PACED_MIB} MiB/s`, ['--mib-rate', String(PACED_MIB)], [p50, p99]),
]

/** The warm-up has its own topic, so that the measured logs start empty. */
const WARM_UP: Work = { name: 'warm-up', topic: 'bench', args: [...ARGS, '--conns', '100'], figures: [] }

export async function rollingBench(args: readonly string[]): Promise<void> {
  const { values } = readFlags('rolling', ABOUT, FLAGS, args)
  const { rounds, seconds, gib, warm } = values
  const mib = gib * 1024
  requireFreeSpace(mib)
  const folder = temporaryFolder()
  const load = compileLoad(folder)
  const kinds = [ottla, ...(values['skip-kafka'] ? [] : [kafka]), ...(await kindsBeside(values.beside))]
  const work = workOf('full speed', ['--mib', String(mib)], [rate, perCpu, p99], values['segment-mib'])

  const measured = new Measurements({ listsRounds: true })
  // A turn takes a minute, so the other turns are still measured and printed after one was invalid.
  const problems: string[] = []
  for (const kind of rotate(kinds, rounds)) {
    const broker = await start(kind, join(folder, kind.name))
    await using _broker = atEnd(() => discard(broker))
    await warmUp({ load, rounds, seconds, warmSeconds: warm, runInSeconds: 0 }, broker, [WARM_UP])
    await work.prepare!(load, broker)
    const result = await measure(load, broker, work, seconds, 0)
    const left = countFirstSegments(broker)
    measured.add(work, kind.name, result)
    // Retention fell behind before 0.24.0, which must not keep those versions out of the table.
    if (left > 0 && kind.name === 'Earlier') console.log(`Earlier still had the first segment of ${left} logs`)
    else if (left > 0) problems.push(`${kind.name} still had the first segment of ${left} logs; raise --gib`)
    if (result.seconds >= seconds) problems.push(`${kind.name} did not write ${gib} GiB in time; raise --seconds`)
  }

  const method = `${describeRounds(rounds)} of ${gib} GiB, each after ${warm} s of warm-up for Kafka`
  publishRows('rolling', measured.rows(), method, problems.length === 0 && values['segment-mib'] === SEGMENT_MIB)
  if (problems.length > 0) throw new Error(`the measurement is invalid:\n${problems.join('\n')}`)
}

/** Counts the logs whose first segment has not expired. */
function countFirstSegments({ directory }: Running): number {
  const logs = Array.from({ length: PRODUCERS }, (_, partition) => join(directory, 'data', `${TOPIC}-${partition}`))
  return logs.filter(log => readdirSync(log).some(name => /^0+\.log$/.test(name))).length
}
