import assert from 'node:assert/strict'
import { createWideTopic, WIDE_PARTITIONS } from './events.js'
import { preparePageCache } from './page-cache.js'
import { combine, type LoadResult, type Measurable, perCpu, rate, runLoad, untilStale, type Work } from './works.js'

/*
 * A consumer that is behind. 100 partitions have 8 MiB each, in batches of 16 KiB. In one pass, the consumer reads the
 * first 3 MiB of each, 256 KiB per partition and fetch. The page cache is prepared before every pass.
 */
const TOPIC = 'catch-up'
const WRITTEN_MIB = 8 * WIDE_PARTITIONS
const READ_MIB = 3 * WIDE_PARTITIONS
const PASSES_MIN = 2
/** CPU time is counted for this long after the last response, because a broker may still be reading ahead. */
const LINGER_SECONDS = 0.1

const filledBrokers = new WeakSet<Measurable>()

async function fillTopic(load: string, broker: Measurable): Promise<void> {
  if (filledBrokers.has(broker)) return
  filledBrokers.add(broker)
  await createWideTopic(load, broker, TOPIC)
  const args = `produce --batch 16384 --spread ${WIDE_PARTITIONS} --depth 1 --mib ${WRITTEN_MIB}`
  await runLoad(load, broker, TOPIC, args.split(' '), 120)
  // Written pages are evicted, because the size of a broker's writes determines how cheaply the kernel sends them.
  await preparePageCache(load, broker.directory!, TOPIC, 0)
  // A pass has only a dozen requests. Small fetches give the compilers of both brokers enough calls to optimize.
  await runLoad(load, broker, TOPIC, ['fetch-all', '--fetch-max', '16384'], broker.kind.name === 'Kafka' ? 8 : 2)
}

/** Combines loads that have run at the same time. The longest one has seen nearly all of the broker's CPU time. */
function together(results: readonly LoadResult[]): LoadResult {
  const longest = results.reduce((one, other) => (other.seconds > one.seconds ? other : one))
  const mib = results.reduce((sum, { mib_s, seconds }) => sum + mib_s * seconds, 0)
  return { ...longest, mib_s: mib / longest.seconds, cpu_s: Math.max(...results.map(({ cpu_s }) => cpu_s)) }
}

function catchUp(name: string, cachedMib: number, groups = 1): Work {
  const args = `catch-up --fetch-max ${256 * 1024} --mib ${READ_MIB} --linger ${LINGER_SECONDS}`.split(' ')
  return {
    name: `catch-up, ${name}`,
    topic: TOPIC,
    args,
    figures: [perCpu, rate],
    prepare: fillTopic,
    async measure(load, broker, seconds) {
      const passes: LoadResult[] = []
      const end = performance.now() + seconds * 1000
      while (passes.length < PASSES_MIN || performance.now() < end) {
        await Promise.all([preparePageCache(load, broker.directory!, TOPIC, cachedMib), untilStale()])
        const consume = () => runLoad(load, broker, TOPIC, [...args, '--pid', String(broker.pid)], 60)
        const pass = together(await Promise.all(Array.from({ length: groups }, consume)))
        assert.ok(pass.seconds < 60, `${broker.kind.name} did not finish a pass`)
        passes.push(pass)
      }
      const all = combine(passes)
      return { ...all, cpuSeconds: all.cpu_s }
    },
  }
}

/**
 * Returns a workload that fetches the same batches repeatedly, like several groups at one offset or a consumer that
 * retries.
 */
function refetch(kib: number, name: string, cachedMib: number): Work {
  const args = ['refetch', '--fetch-max', String(kib * 1024)]
  return {
    name: `the same ${kib} KiB of each partition, ${name}`,
    topic: TOPIC,
    args,
    figures: [perCpu],
    prepare: fillTopic,
    async measure(load, broker, seconds) {
      await preparePageCache(load, broker.directory!, TOPIC, cachedMib)
      const result = await runLoad(load, broker, TOPIC, [...args, '--pid', String(broker.pid)], seconds)
      return { ...result, cpuSeconds: result.cpu_s }
    },
  }
}

export const CATCH_UP_WORKS: readonly Work[] = [
  catchUp('all cached', Number.POSITIVE_INFINITY),
  catchUp('first 4 MiB cached', 4),
  catchUp('nothing cached', 0),
  catchUp('three groups, all cached', Number.POSITIVE_INFINITY, 3),
  refetch(256, 'all cached', Number.POSITIVE_INFINITY),
  refetch(16, 'all cached', Number.POSITIVE_INFINITY),
  refetch(16, 'first 256 KiB cached', 0.25),
]
