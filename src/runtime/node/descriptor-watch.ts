import { closeSync, openSync } from 'node:fs'
import type { Server } from 'node:net'
import { devNull } from 'node:os'
import { codeOf } from '#storage/file-errors.js'
import { readLimit } from '#storage/system/node-limits.js'
import type { Millis } from '../ports.js'
import { now, startTimer } from './real-time.js'

const PROBE_MS: Millis = 5000
/** Connections that arrive within this time share one probe. */
const GATHER_MS: Millis = 20
const REPEAT_MS: Millis = 60_000

/** How many descriptors below the limit of open files are kept for files. */
const RESERVED_MAX = 64

const PROBLEMS: Readonly<Record<string, string>> = {
  EMFILE:
    'this process has reached its limit of open files (EMFILE), so new connections are dropped. Raise the limit ' +
    '(ulimit -n, LimitNOFILE of systemd, or ulimits in Compose), or set max.connections below it',
  ENFILE:
    'this machine has reached its limit of open files (ENFILE), so new connections are dropped. Raise the limit ' +
    '(sysctl fs.file-max)',
}

/**
 * Connections with this descriptor or a higher one must be dropped, so that clients cannot keep the logs from opening
 * files. The system always assigns the lowest free number, so a high one shows that few are left.
 */
export function firstReservedDescriptor(): number {
  const limit = readLimit('open files')
  return limit - Math.min(RESERVED_MAX, limit / 8)
}

/**
 * Reports, at most once a minute, that a server is dropping connections for lack of file descriptors. Returns a
 * function that stops watching.
 *
 * libuv drops such connections silently, so we probe by opening a file. The probe runs soon after an accepted
 * connection, which may have taken the last descriptor. It also runs periodically, because log segments use them too.
 */
export function watchDescriptors(server: Server, onProblem: (error: Error) => void): () => void {
  // Windows has no per-process limit on file descriptors to watch.
  if (process.platform === 'win32') return () => {}
  let reportedAt = -Infinity
  const probe = (): void => {
    if (now() - reportedAt < REPEAT_MS) return
    const problem = PROBLEMS[findShortage()]
    if (problem === undefined) return
    reportedAt = now()
    onProblem(new Error(problem))
  }
  let isGathering = false
  const tick = (): void => {
    isGathering = false
    cancel = startTimer(PROBE_MS, tick)
    probe()
  }
  let cancel = startTimer(PROBE_MS, tick)
  const probeSoon = (): void => {
    if (isGathering || !server.listening) return
    isGathering = true
    cancel()
    cancel = startTimer(GATHER_MS, tick)
  }
  server.on('connection', probeSoon)
  return () => {
    server.off('connection', probeSoon)
    cancel()
  }
}

/** Returns the code of the error that a new connection would meet; '' if there is none. */
function findShortage(): string {
  try {
    const descriptor = openSync(devNull, 'r')
    closeSync(descriptor)
    return descriptor >= firstReservedDescriptor() ? 'EMFILE' : ''
  } catch (error) {
    return codeOf(error)
  }
}
