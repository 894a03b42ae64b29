/**
 * Keeps a few descriptors for synchronous calls. Work off the event loop can hold all others, for example when syncs
 * are slow, and only the event loop can release them. So a synchronous call would wait for them in vain.
 *
 * Such a call borrows a spare descriptor instead. It either closes it or leaves it to an idle file, so the descriptor
 * can always be taken back. That must happen before any other work starts, because that work could hold it for long.
 */
import fs from 'node:fs'
import { devNull } from 'node:os'
import { hasCode } from '../disk.js'
import { releaseIdleDescriptor } from './open-files.js'

/** A call needs only one, but a thread that is opening a file at that moment may get it first. */
const SPARES = 4

/* The limit of descriptors belongs to the process, so all disks share this state. */
const spares: number[] = []
let missing = 0
let users = 0

/** Keeps spare descriptors until the returned function is called. */
export function keepSpareDescriptors(): () => void {
  // Windows has no per-process limit.
  if (users++ === 0 && process.platform !== 'win32') missing = SPARES
  restoreSpareDescriptors()
  return () => {
    if (--users > 0) return
    missing = 0
    for (const descriptor of spares.splice(0)) fs.closeSync(descriptor)
  }
}

/** Frees a descriptor for a synchronous call. Returns false if no spare one is left. */
export function lendSpareDescriptor(): boolean {
  if (spares.length === 0) return false
  fs.closeSync(spares.pop()!)
  missing++
  void Promise.resolve().then(restoreSpareDescriptors)
  return true
}

/** Takes the borrowed descriptors back, which may evict idle files. */
export function restoreSpareDescriptors(): void {
  while (missing > 0) {
    try {
      spares.push(fs.openSync(devNull, 'r'))
      missing--
    } catch (error) {
      // A sandbox may forbid the null device.
      if (!hasCode(error, 'EMFILE', 'ENFILE')) missing = 0
      else if (!releaseIdleDescriptor()) return
    }
  }
}
