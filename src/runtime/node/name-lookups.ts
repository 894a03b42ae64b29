import { isIPv4, type LookupFunction } from 'node:net'
import { poolShares } from '#storage/system/node-pool-shares.js'
import { type Attempt, HostAddresses } from '../host-addresses.js'
import type { Millis } from '../ports.js'
import { createNodeClock } from './clock.js'
import type { LookupProcess } from './lookup-process.js'
import { now, startTimer } from './real-time.js'

/**
 * DNS lookups. Each one blocks a libuv pool thread until the name server answers, which may take half a minute and
 * cannot be cancelled. So lookups may use only part of the pool. When slow lookups occupy all of those threads, further
 * lookups run in a child process. The pool is process-wide, so all nodes and clients share this state.
 */

/** A lookup waits this long for a thread before a child process is started for it. */
const THREAD_WAIT_MS: Millis = 100
/** The minimum time between two starts of the child process, if the first one failed. */
const RESTART_MS: Millis = 60_000
/** Matches runtimes that can run the lookup process. Electron cannot, and Deno would prompt for permission. */
const RUNTIME = /(^|[\\/])(node|nodejs|bun)[\d.-]*(\.exe)?$/i

let inPool = 0
/** The lookups that wait for a thread, the oldest first. */
const waiting = new Set<() => void>()
let child: { readonly lookups: LookupProcess; readonly startedAt: Millis } | null = null
let forConnections: HostAddresses | undefined
let forSettings: HostAddresses | undefined

export interface FoundAddress {
  readonly address: string
  readonly family: number
}

/** Creates the `lookup` callback for a Node.js socket. */
export function connectionLookup(attempt: Attempt): LookupFunction {
  forConnections ??= new HostAddresses(createNodeClock(), host => lookUp(host, true))
  return (host, options, callback) => {
    const onFound = (addresses: readonly string[]): void => {
      const found = addresses.map(withFamily)
      if (options.all === true) callback(null, found)
      else callback(null, found[0]!.address, found[0]!.family)
    }
    forConnections!.of(host, attempt).then(onFound, error => callback(error, []))
  }
}

/** Looks up all addresses of a name, including IP versions that this machine cannot connect with. */
export async function lookUpAllAddresses(host: string): Promise<FoundAddress[]> {
  forSettings ??= new HostAddresses(createNodeClock(), name => lookUp(name, false))
  return (await forSettings.of(host)).map(withFamily)
}

/** Does a reverse DNS lookup. It never waits for a thread, but counts toward the limit on lookup threads. */
export async function nameOfAddress(address: string, port: number): Promise<{ readonly hostname: string }> {
  const { lookupService } = await import('node:dns/promises')
  inPool++
  return lookupService(address, port).finally(releaseThread)
}

function withFamily(address: string): FoundAddress {
  return { address, family: isIPv4(address) ? 4 : 6 }
}

async function lookUp(host: string, isForConnection: boolean): Promise<readonly string[]> {
  const { ADDRCONFIG, promises } = await import('node:dns')
  // These are the hints that Node.js itself uses for connections.
  const hints = isForConnection && process.platform !== 'win32' ? ADDRCONFIG : 0
  if (!(await takeThread())) {
    const addresses = await (await runningChild())?.lookUp(host, hints)
    if (addresses) return addresses
    // The child process is unavailable. Exceed the thread limit instead of waiting behind slow lookups.
    inPool++
  }
  try {
    return (await promises.lookup(host, { all: true, hints })).map(({ address }) => address)
  } finally {
    releaseThread()
  }
}

/** Reserves a pool thread for a lookup. Resolves with false if none becomes free in time. */
async function takeThread(): Promise<boolean> {
  if (inPool < poolShares().lookups) {
    inPool++
    return true
  }
  if (child?.lookups.state === 'running') return false
  return new Promise(resolve => {
    const take = (): void => {
      waiting.delete(take)
      cancelTimer()
      inPool++
      resolve(true)
    }
    const cancelTimer = startTimer(THREAD_WAIT_MS, () => {
      waiting.delete(take)
      resolve(false)
    })
    waiting.add(take)
  })
}

function releaseThread(): void {
  const [next] = waiting
  if (--inPool < poolShares().lookups) next?.()
}

async function runningChild(): Promise<LookupProcess | null> {
  if (!RUNTIME.test(process.execPath)) return null
  const { LookupProcess } = await import('./lookup-process.js')
  if (child?.lookups.state === 'running') return child.lookups
  if (child?.lookups.state === 'failed' && now() < child.startedAt + RESTART_MS) return null
  try {
    child = { lookups: new LookupProcess(), startedAt: now() }
    return child.lookups
  } catch {
    // The permissions of Node.js, or a sandbox, forbid child processes.
    return null
  }
}
