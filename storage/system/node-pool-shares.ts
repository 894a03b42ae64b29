import { access, readdirSync } from 'node:fs'
import { availableParallelism } from 'node:os'
import { valueOr } from '../control-flow.js'

/** How many threads of the runtime's pool each kind of work may take. The rest stays free for crypto and zlib. */
export interface PoolShares {
  readonly files: number
  readonly lookups: number
}

const LIBUV_THREADS = 4
const DENO_THREADS = 32
/** The limit on concurrent DNS lookups in Bun, which runs them outside the thread pool. */
const BUN_LOOKUP_THREADS = 4

let shares: PoolShares | undefined

/** Splits the thread pool: about 3/4 for file I/O and 1/8 for DNS lookups. With 4 threads, that is 2 and 1. */
export function poolShares(): PoolShares {
  return (shares ??= measureShares())
}

function measureShares(): PoolShares {
  const size = poolSize()
  const eighth = Math.max(1, Math.floor(size / 8))
  if (process.versions.bun !== undefined) return { files: Math.max(1, size - eighth), lookups: BUN_LOOKUP_THREADS }
  return { files: Math.max(1, size - 2 * eighth), lookups: eighth }
}

function poolSize(): number {
  if (process.versions.deno !== undefined) return DENO_THREADS
  const asked = Number.parseInt(process.env.UV_THREADPOOL_SIZE ?? '', 10)
  if (process.versions.bun !== undefined) return Math.max(2, Math.min(asked || Infinity, availableParallelism()))
  if (Number.isNaN(asked)) return LIBUV_THREADS
  // UV_THREADPOOL_SIZE has no effect if it was set after the pool started. Detect that by counting the process's
  // threads, and assume the default size.
  return asked > LIBUV_THREADS && threadsOfProcess() <= asked ? LIBUV_THREADS : asked
}

/** Counts the threads of this process. Returns Infinity if they cannot be listed. */
function threadsOfProcess(): number {
  // Use the thread pool once, which starts all of its threads.
  access('/proc/self', () => {})
  return valueOr(() => readdirSync('/proc/self/task').length, Infinity)
}
