/*
 * statfs counts blocks in units of `frsize`. On Linux, `bsize` is only the preferred size of a transfer. The two are
 * usually equal, but Docker Desktop's bind mounts report 4 KiB and 1 MiB.
 */

import type { Disk } from '../disk.js'
import { isUnavailable } from '../file-errors.js'
import { type FileSystemStats, offLoop } from './node-calls.js'
import { call, runNow } from './node-jobs.js'

type Space = ReturnType<Disk['space']>

export function readSpace(path: string): Space {
  try {
    return spaceOf(runNow(call('statfs', path)))
  } catch (error) {
    if (!isUnavailable(error)) throw error
    return { totalBytes: -1, usableBytes: -1 }
  }
}

export async function readSpaceOffLoop(path: string): Promise<Space> {
  return spaceOf(await offLoop('statfs', path))
}

function spaceOf({ blocks, bavail, frsize, bsize }: FileSystemStats): Space {
  const unitBytes = frsize || bsize
  return { totalBytes: blocks * unitBytes, usableBytes: bavail * unitBytes }
}
