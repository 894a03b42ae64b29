/*
 * statfs counts blocks in units of `frsize`. On Linux, `bsize` is only the preferred size of a transfer. The two are
 * usually equal, but Docker Desktop's bind mounts report 4 KiB and 1 MiB. Only recent versions of Node.js return
 * `frsize`, so the others ask the C library for it.
 */

import type { Disk } from '../disk.js'
import { isUnavailable } from '../file-errors.js'
import { type FileSystemStats, offLoop } from './node-calls.js'
import { call, runNow } from './node-jobs.js'
import { type LinuxCalls, loadLinuxCalls } from './node-linux-calls.js'

type Space = ReturnType<Disk['space']>

/** A `bsize` up to this size is taken as the unit, so that a start on an ordinary disk loads no native package. */
const USUAL_BLOCK_BYTES = 4096

export function readSpace(path: string): Space {
  try {
    const stats = runNow(call('statfs', path))
    return spaceOf(stats, callsIfUnitIsUnknown(stats)?.fragmentBytes(path))
  } catch (error) {
    if (!isUnavailable(error)) throw error
    return { totalBytes: -1, usableBytes: -1 }
  }
}

export async function readSpaceOffLoop(path: string): Promise<Space> {
  const stats = await offLoop('statfs', path)
  return spaceOf(stats, await callsIfUnitIsUnknown(stats)?.fragmentBytesAsync(path))
}

function callsIfUnitIsUnknown({ frsize, bsize }: FileSystemStats): LinuxCalls | null {
  return process.platform === 'linux' && !frsize && bsize > USUAL_BLOCK_BYTES ? loadLinuxCalls() : null
}

function spaceOf({ blocks, bavail, frsize, bsize }: FileSystemStats, fragmentBytes = 0): Space {
  const unitBytes = frsize || fragmentBytes || bsize
  return { totalBytes: blocks * unitBytes, usableBytes: bavail * unitBytes }
}
