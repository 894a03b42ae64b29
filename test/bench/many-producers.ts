import { createTopics } from './partitions.js'
import { p50, p99, perCpu, rate, runLoad, type Work } from './works.js'

/*
 * 1,000 producers have one connection and one partition each, and wait for each response. At full speed, a request
 * queues behind those of all other producers, so its latency only reflects the throughput. At a fixed rate, the latency
 * shows the broker's pauses.
 */
const PRODUCERS = 1000
const ARGS = `produce --conns ${PRODUCERS} --depth 1 --batch 65536 --record 1024`.split(' ')
const PACED_MIB = 50
const MIB = 2 ** 20

function workOf(name: string, args: readonly string[], figures: Work['figures'], segmentMib = 16): Work {
  const topic = `many-${segmentMib}`
  const configs = { 'segment.bytes': String(segmentMib * MIB), 'retention.bytes': String(MIB) }
  return {
    name: `1,000 producers of 64 KiB, ${name}`,
    topic,
    args: [...ARGS, ...args],
    figures,
    startsClean: true,
    async prepare(load, broker) {
      await createTopics(broker.kind.port, [topic], PRODUCERS, 1, undefined, configs)
      await runLoad(load, broker, topic, ['ready'], 60)
    },
  }
}

export const MANY_PRODUCER_WORKS: readonly Work[] = [
  workOf('full speed', [], [perCpu, rate, p99]),
  workOf(`${PACED_MIB} MiB/s`, ['--mib-rate', String(PACED_MIB)], [p50, p99]),
  // The logs of the first row roll only after 16 GiB, which a short run never reaches.
  workOf('segments of 1 MiB', [], [perCpu, rate, p99], 1),
]
