import { totalmem } from 'node:os'
import { getHeapStatistics } from 'node:v8'
import { readCgroupMemoryLimit } from './cgroup-limits.js'

const MIB = 1024 * 1024
/** The share of the machine's memory for in-flight requests and responses, which live outside the heap. */
const FLIGHT_SHARE = 1 / 4
const FLIGHT_BYTES_MIN = 32 * MIB
const FLIGHT_BYTES_MAX = 1024 * MIB
const REQUEST_SHARE = 1 / 2
const REQUEST_BYTES_MIN = 16 * MIB
/** What a busy node needs beside its largest request. */
const OWN_BYTES = 128 * MIB
/** The share of a node's memory for the JavaScript heap. The rest is for requests in flight and Node.js itself. */
export const HEAP_SHARE = 1 / 2
/** The share of the heap limit for group and transaction state, which lives on the heap. */
const GROUP_SHARE = 1 / 2
/** A producer takes 250 to 400 bytes in each of its partitions, so the limit is about a third of the heap. */
const HEAP_BYTES_PER_PRODUCER = 1024

/** The memory limits of a broker, in bytes. `BrokerPorts` describes each limit. */
export interface MemoryShares {
  readonly flightBytesMax: number
  readonly requestBytesMax: number
  readonly groupBytesMax: number
  readonly producersMax: number
}

/** Returns the memory by which Node.js has sized its heap. It ignores the limits of parent cgroups. */
function memoryKnownToNode(): number {
  return Math.min(totalmem(), process.constrainedMemory() || Infinity)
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

/** Returns the value of a numeric flag of Node.js, or 0. The last flag wins, and NODE_OPTIONS comes first. */
function readFlag(name: string): number {
  const flags = [process.env.NODE_OPTIONS, ...process.execArgv].join(' ').replaceAll('_', '-').replaceAll('"', '')
  return Number([...flags.matchAll(new RegExp(`-${name}[= ]([\\d.]+)`, 'g'))].at(-1)?.[1] ?? 0)
}

/** Returns the size in bytes that the user has given to the old generation of the heap, or 0. */
function chosenOldSpace(): number {
  const percent = readFlag('max-old-space-size-percentage')
  return percent > 0 ? Math.floor((memoryKnownToNode() * percent) / 100) : readFlag('max-old-space-size') * MIB
}

/**
 * Returns how many bytes of long-lived objects fit into the heap. V8 aborts when its old generation is full, but it
 * reports only the sum of both generations. Without flags, the young generation is less than a tenth of that sum. It
 * does not shrink with `--max-old-space-size`, though.
 */
export function heapLimit(): number {
  const both = getHeapStatistics().heap_size_limit
  // The young generation has the size of three semi-spaces, which V8 rounds up to a power of two.
  const chosenYoung = 3 * 2 ** Math.ceil(Math.log2(readFlag('max-semi-space-size'))) * MIB
  return Math.min(both, chosenOldSpace() || (chosenYoung < both ? both - chosenYoung : both))
}

/** Returns the heap limit if the user has chosen it, and otherwise the part of it that fits into `memory`. */
function usableHeap(memory: number): number {
  const isChosen = chosenOldSpace() > 0 || readFlag('max-heap-size') > 0
  return isChosen ? heapLimit() : Math.min(heapLimit(), memory * HEAP_SHARE)
}

/** Computes a broker's memory limits from the memory of the machine or container. */
export function memoryShares(): MemoryShares {
  const memory = availableMemory()
  const flight = memory * FLIGHT_SHARE
  return {
    flightBytesMax: Math.round(Math.min(Math.max(flight, FLIGHT_BYTES_MIN), FLIGHT_BYTES_MAX)),
    requestBytesMax: Math.round(Math.max(REQUEST_BYTES_MIN, Math.min(memory * REQUEST_SHARE, memory - OWN_BYTES))),
    groupBytesMax: Math.round(usableHeap(memory) * GROUP_SHARE),
    producersMax: Math.round(usableHeap(memory) / HEAP_BYTES_PER_PRODUCER),
  }
}
