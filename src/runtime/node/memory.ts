import { totalmem } from 'node:os'
import { getHeapStatistics } from 'node:v8'
import { readCgroupMemoryLimit } from './cgroup-memory.js'

const MIB = 1024 * 1024
/** The share of the machine's memory for in-flight requests and responses, which live outside the heap. */
const FLIGHT_SHARE = 1 / 4
const FLIGHT_BYTES_MIN = 32 * MIB
const FLIGHT_BYTES_MAX = 1024 * MIB
const REQUEST_SHARE = 1 / 2
/** The share of a node's memory for the JavaScript heap. The rest is for requests in flight and Node.js itself. */
export const HEAP_SHARE = 1 / 2
const HEAP_FLAG = /--max[-_](old[-_]space|heap)[-_]size=/
/** The share of the heap limit for group and transaction state, which lives on the heap. */
const GROUP_SHARE = 1 / 2

/** The memory limits of a broker, in bytes. `BrokerPorts` describes each limit. */
export interface MemoryShares {
  readonly flightBytesMax: number
  readonly requestBytesMax: number
  readonly groupBytesMax: number
}

/** Returns the memory by which Node.js has sized its heap. It ignores the limits of parent cgroups. */
function memoryKnownToNode(): number {
  return Math.min(totalmem(), process.constrainedMemory?.() || Infinity)
}

/** Returns the memory in bytes that the machine and all cgroups allow this process. */
export function systemMemory(): number {
  return Math.min(memoryKnownToNode(), process.platform === 'linux' ? readCgroupMemoryLimit() : Infinity)
}

/** Returns the machine's or container's memory in bytes. OTTLA_MEMORY_MIB lowers it if nodes share a machine. */
export function availableMemory(): number {
  const chosen = Number(process.env.OTTLA_MEMORY_MIB) * MIB
  return Math.min(systemMemory(), chosen > 0 ? chosen : Infinity)
}

/** Returns the heap limit, or the part of it that fits into `memory` if Node.js has sized the heap for more memory. */
function usableHeap(memory: number): number {
  const limit = getHeapStatistics().heap_size_limit
  const isChosen = HEAP_FLAG.test([...process.execArgv, process.env.NODE_OPTIONS].join(' '))
  return isChosen || memory >= memoryKnownToNode() ? limit : Math.min(limit, memory * HEAP_SHARE)
}

/** Computes a broker's memory limits from the memory of the machine or container. */
export function memoryShares(): MemoryShares {
  const memory = availableMemory()
  const flight = memory * FLIGHT_SHARE
  return {
    flightBytesMax: Math.round(Math.min(Math.max(flight, FLIGHT_BYTES_MIN), FLIGHT_BYTES_MAX)),
    requestBytesMax: Math.round(memory * REQUEST_SHARE),
    groupBytesMax: Math.round(usableHeap(memory) * GROUP_SHARE),
  }
}
