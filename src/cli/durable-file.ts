/** Writes the files that commands promise. When a function here returns, its work survives a power failure. */

import { randomBytes } from 'node:crypto'
import * as fs from 'node:fs'
import { dirname, resolve } from 'node:path'
import { hasCode } from '#storage/disk.js'
import { makeDurableDirectory } from '#storage/durable-directory.js'
import { nodeDisk } from '#storage/system/node-disk.js'
import { makeFolders } from '#storage/system/node-files.js'
import { runNow } from '#storage/system/node-jobs.js'
import { createReplacement, type EntryKind } from '#storage/system/node-modes.js'
import { withMethods } from '../base/objects.js'

const PUBLIC_MODE = 0o644
const DESCRIPTOR_PATH = /^\/(dev\/std(in|out|err)|(dev|proc\/.+)\/fd\/\d+)$/

/**
 * Creates or replaces a file, and its missing folders. A reader or a crash finds either the old or the new content, and
 * the file has its mode from the first byte on. Unlike `Disk.replaceFile`, which serves the locked directories of a
 * node, this expects the paths of a user: links, devices, and other commands that write at the same time.
 * A 'public' file, such as a certificate, is for everybody who can enter its folder.
 */
export function writeDurableFile(given: string, text: string, kind: EntryKind | 'public' = 'top'): void {
  if (appendToStream(given, text)) return
  const path = fs.existsSync(given) ? fs.realpathSync(given) : resolve(given)
  const folder = dirname(path)
  const disk = nodeDisk()
  const makeDirectory = () => makeFolders(folder, kind === 'secret' ? kind : 'top')
  if (!disk.exists(folder)) makeDurableDirectory(withMethods(disk, { makeDirectory }), folder)

  const temporary = `${path}.${randomBytes(6).toString('hex')}.tmp`
  try {
    const descriptor =
      kind === 'public' ? fs.openSync(temporary, 'wx', PUBLIC_MODE) : runNow(createReplacement(temporary, path, kind))
    try {
      fs.writeFileSync(descriptor, text)
      fs.fsyncSync(descriptor)
    } finally {
      fs.closeSync(descriptor)
    }
    fs.renameSync(temporary, path)
  } finally {
    fs.rmSync(temporary, { force: true })
  }
  disk.syncDirectory(folder)
}

/**
 * Writes to a path that names a stream: a pipe, a device, or a file that is already open, as /dev/stdout is after
 * `>> log`. Truncating or replacing it would destroy what others have written. Returns false for any other path.
 */
function appendToStream(path: string, text: string): boolean {
  const stats = fs.statSync(path, { bigint: true, throwIfNoEntry: false })
  if (!stats?.isFile()) expectPassedOn(path)
  // A second descriptor of a file would have its own position, and a socket cannot be opened again.
  const descriptor = stats?.isFile() || stats?.isSocket() ? findDescriptors(stats).find(isWritable) : undefined
  if (descriptor !== undefined) {
    writeWhole(descriptor, Buffer.from(text))
    if (stats!.isFile()) syncOpenFile(descriptor)
  } else if (stats?.isFile() === false || DESCRIPTOR_PATH.test(resolve(path))) fs.appendFileSync(path, text)
  else return false
  return true
}

/**
 * Throws if a path such as /dev/fd/7 names one of the runtime's own descriptors, because writing to those crashes it.
 * Node.js hides which descriptors were inherited. But its own either refuse writes, or are pipes that it also reads.
 */
function expectPassedOn(path: string): void {
  const descriptor = Number(/^\/(?:dev|proc\/self)\/fd\/(\d+)$/.exec(resolve(path))?.[1] ?? 0)
  if (descriptor <= 2) return
  const isOwnPipe = () =>
    process.platform === 'linux' &&
    fs.readlinkSync(path).startsWith('pipe:') &&
    !findDescriptors(fs.statSync(path, { bigint: true })).every(isWritable)
  if (!isWritable(descriptor) || isOwnPipe())
    throw new Error(`${path} was not opened for writing when this command started`)
}

/** Lists the descriptors with which this process has opened a file. */
function findDescriptors({ dev, ino }: fs.BigIntStats): number[] {
  return (fs.existsSync('/dev/fd') ? fs.readdirSync('/dev/fd').map(Number) : [1, 2]).filter(descriptor => {
    try {
      const open = fs.fstatSync(descriptor, { bigint: true })
      return open.dev === dev && open.ino === ino
    } catch {
      // The descriptor is closed.
      return false
    }
  })
}

function isWritable(descriptor: number): boolean {
  try {
    return fs.writeSync(descriptor, '') === 0
  } catch {
    return false
  }
}

/** Removes a file, if it exists. */
export function removeDurably(path: string): void {
  if (fs.lstatSync(path, { throwIfNoEntry: false }) === undefined) return
  fs.rmSync(path)
  nodeDisk().syncDirectory(dirname(path))
}

/**
 * Writes all bytes to a file that the shell has opened for us, or throws; `syncOpenFile` makes them durable. A failed
 * write removes the part that it has appended, so that the next command does not append to half a record.
 */
export function writeWhole(descriptor: number, bytes: Uint8Array): void {
  const { size } = fs.fstatSync(descriptor)
  let written = 0
  try {
    while (written < bytes.length) written += fs.writeSync(descriptor, bytes, written)
  } catch (error) {
    try {
      // Any other size means that the end of the file is not ours.
      if (written > 0 && fs.fstatSync(descriptor).size === size + written) fs.ftruncateSync(descriptor, size)
    } catch {
      // The file may be append-only. The error of the write is the one to report.
    }
    throw error
  }
}

/** Syncs a file that the shell has opened for us. Only Linux tells its path, so only there its folder is synced too. */
export function syncOpenFile(descriptor: number): void {
  fs.fsyncSync(descriptor)
  if (process.platform !== 'linux') return
  try {
    nodeDisk().syncDirectory(dirname(fs.readlinkSync(`/proc/self/fd/${descriptor}`)))
  } catch (error) {
    // The shell may have more permissions than we have, as with sudo, or may see other folders, as with a container.
    if (!hasCode(error, 'EACCES', 'EPERM', 'ENOENT', 'EINVAL')) throw error
  }
}
