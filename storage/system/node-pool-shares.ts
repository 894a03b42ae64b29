import { access, readdirSync } from 'node:fs'
import { availableParallelism } from 'node:os'

/** How many threads of the runtime's pool each kind of work may take. The rest stays free for crypto and zlib. */
export interface PoolShares {
  readonly files: number
  readonly lookups: number
}

const LIBUV_THREADS = 4
const DENO_THREADS = 32
/** Bun looks names up on threads of their own. */
const BUN_LOOKUP_THREADS = 4

let shares: PoolShares | undefined

/** Files get three quarters of the pool, and lookups an eighth. Of a pool of four, they get two threads and one. */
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
  // The variable has no effect if the program sets it after the pool has started.
  return asked > LIBUV_THREADS && threadsOfProcess() <= asked ? LIBUV_THREADS : asked
}

/** Counts the threads of this process. Returns Infinity if they cannot be listed. */
function threadsOfProcess(): number {
  // The first call that uses the pool starts all of its threads.
  access('/proc/self', () => {})
  try {
    return readdirSync('/proc/self/task').length
  } catch {
    return Infinity
  }
}
