import { createTopics } from './partitions.js'
import { p50, p99, perCpu, rate, runLoad, type Work } from './works.js'

/*
 * 1,000 producers have one connection and one partition each, and wait for each response. At full speed, a request
 * queues behind those of all other producers, so its latency only reflects the throughput. At a fixed rate, the latency
 * shows the broker's pauses.
 */
const PRODUCERS = 1000
const TOPIC = 'many'
const ARGS = `produce --conns ${PRODUCERS} --depth 1 --batch 65536 --record 1024`.split(' ')
const PACED_MIB = 50

const prepare: Work['prepare'] = async (load, broker) => {
  await createTopics(broker.kind.port, [TOPIC], PRODUCERS)
  await runLoad(load, broker, TOPIC, ['ready'], 60)
}

export const MANY_PRODUCER_WORKS: readonly Work[] = [
  { name: '1,000 producers of 64 KiB, full speed', topic: TOPIC, args: ARGS, figures: [perCpu, rate, p99], prepare },
  {
    name: `1,000 producers of 64 KiB, ${PACED_MIB} MiB/s`,
    topic: TOPIC,
    args: [...ARGS, '--mib-rate', String(PACED_MIB)],
    figures: [p50, p99],
    prepare,
  },
]
