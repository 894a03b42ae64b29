import { runOrThrow } from '../../harness/process.js'
import { installLibrary, type Library } from '../everyday/application.js'
import { type Measurable, runLoad } from '../works.js'

export const TOPIC = 'synced'
export const PARTITIONS = 100
/** A broker catches up on its background syncs while the other has its turn, so a measurement follows this much load. */
const RUN_IN_SECONDS = 1
/** A run ends after this much, so that a fast disk does not fill up. */
const RUN_MIB_MAX = 2048

export interface Result {
  readonly perSecond: number
  readonly p99Ms: number
}

/** A load on all partitions of TOPIC, with acks=all. */
export interface SyncedWork {
  readonly name: string
  readonly unit: string
  run(load: string, broker: Measurable, seconds: number): Promise<Result>
}

/** Each producer has its own connection, and sends each request to a random partition. */
function producers(name: string, count: number, batchBytes: number, inFlight = 1): SyncedWork {
  const sizes = `--batch ${batchBytes} --record ${batchBytes > 1024 ? 1024 : 900} --mib ${RUN_MIB_MAX}`
  const args = `produce --acks -1 --scatter 1 --conns ${count} --depth ${inFlight} ${sizes}`.split(' ')
  return {
    name,
    unit: 'requests/s',
    async run(load, broker, seconds) {
      await runLoad(load, broker, TOPIC, args, RUN_IN_SECONDS)
      const result = await runLoad(load, broker, TOPIC, args, seconds)
      return { perSecond: result.req_s, p99Ms: result.p99_ms }
    },
  }
}

/**
 * The program of a library gets an address, a topic, the number of concurrent sends, and the seconds of the run-in and
 * of the measurement. Each send has one keyed record of 1 KiB. The program prints the latency of each send, in ms.
 */
function client(library: Library, concurrency: number): SyncedWork {
  return {
    name: `${library}, ${concurrency === 1 ? 'one send at a time' : `${concurrency} concurrent sends`}`,
    unit: 'sends/s',
    async run(_, broker, seconds) {
      const [file, ...args] = await installLibrary(library, 'synced')
      const numbers = [concurrency, RUN_IN_SECONDS, seconds].map(String)
      const all = [...args, `localhost:${broker.kind.port}`, TOPIC, ...numbers]
      const { stdout } = await runOrThrow(file!, all, { timeoutMs: Math.ceil(seconds + 60) * 1000 })
      const latenciesMs = (JSON.parse(stdout) as number[]).sort((left, right) => left - right)
      const p99Ms = latenciesMs[Math.floor(0.99 * latenciesMs.length)] ?? Number.NaN
      return { perSecond: latenciesMs.length / seconds, p99Ms }
    },
  }
}

export const ONE_SMALL = producers('1 x 1 KiB', 1, 1024)
export const MANY_SMALL = producers('100 x 1 KiB', 100, 1024)
export const PIPELINED = producers('1 x 16 KiB, five in flight', 1, 16384, 5)
export const MANY_MEDIUM = producers('100 x 16 KiB', 100, 16384)
export const LARGE = producers('4 x 1 MB', 4, 1_000_000)
export const CLIENT_WORKS = [
  client('kafkajs', 1),
  client('kafkajs', 100),
  client('librdkafka', 1),
  client('librdkafka', 100),
]
