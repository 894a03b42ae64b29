import type { Socket } from 'node:dgram'
import { setTimeout as pause } from 'node:timers/promises'
import { reservePort } from './ports.js'

/** A process holds the lock by reserving this port. The system releases the port even if the process is killed. */
const LOCK_PORT = 29_001

let holders = 0
let lock: Promise<Socket> | undefined

/**
 * Runs `install` while no other process installs anything. Suites run in parallel, but apt and Maven cannot share their
 * files. Calls within one process do not wait for each other, so one installation can start another.
 */
export async function withInstallLock<Result>(install: () => Promise<Result>): Promise<Result> {
  holders++
  lock ??= acquire()
  const socket = await lock
  try {
    return await install()
  } finally {
    if (--holders === 0) {
      lock = undefined
      socket.close()
    }
  }
}

async function acquire(): Promise<Socket> {
  for (;;) {
    const socket = await reservePort(LOCK_PORT)
    if (socket !== null) return socket
    await pause(200)
  }
}
