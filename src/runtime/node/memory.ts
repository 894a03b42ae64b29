import { totalmem } from 'node:os'
import { getHeapStatistics } from 'node:v8'

const MIB = 1024 * 1024
/** The share of the machine's memory for in-flight requests and responses, which live outside the heap. */
const FLIGHT_SHARE = 1 / 4
const FLIGHT_BYTES_MIN = 32 * MIB
const FLIGHT_BYTES_MAX = 1024 * MIB
const REQUEST_SHARE = 1 / 2
/** The share of the heap limit for group and transaction state, which lives on the heap. */
const GROUP_SHARE = 1 / 2

/** The memory limits of a broker, in bytes. `BrokerPorts` describes each limit. */
export interface MemoryShares {
  readonly flightBytesMax: number
  readonly requestBytesMax: number
  readonly groupBytesMax: number
}

/** Returns the machine's or container's memory in bytes. OTTLA_MEMORY_MIB lowers it if nodes share a machine. */
export function availableMemory(): number {
  // A limit that is not set is 0 or NaN.
  const limits = [process.constrainedMemory?.() ?? 0, Number(process.env.OTTLA_MEMORY_MIB) * MIB]
  return Math.min(totalmem(), ...limits.filter(limit => limit > 0))
}

/** Computes a broker's memory limits from the memory of the machine or container. */
export function memoryShares(): MemoryShares {
  const memory = availableMemory()
  const flight = memory * FLIGHT_SHARE
  return {
    flightBytesMax: Math.round(Math.min(Math.max(flight, FLIGHT_BYTES_MIN), FLIGHT_BYTES_MAX)),
    requestBytesMax: Math.round(memory * REQUEST_SHARE),
    groupBytesMax: Math.round(getHeapStatistics().heap_size_limit * GROUP_SHARE),
  }
}
