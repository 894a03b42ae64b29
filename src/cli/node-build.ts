import { closeSync, fstatSync, openSync, readSync } from 'node:fs'

/** The first bytes of an executable identify its build: a build id on Linux, a UUID on macOS, a time on Windows. */
const HEADER_BYTES = 4096
/** An executable up to this size is only a launcher for a shared library with V8, as in Debian and Homebrew. */
const LAUNCHER_BYTES_MAX = 16 * 1024 * 1024

/**
 * Names the build of Node.js that runs this process, such as `v26.1.0-5f3a09c1`. Returns null on other runtimes, and
 * if the executable cannot be read. The version alone is not enough, because distributions patch V8 and build their own
 * snapshots of its heap.
 */
export function identifyNodeBuild(executable = process.execPath): string | null {
  if (process.versions.bun !== undefined || process.versions.deno !== undefined) return null
  const header = new Int32Array(HEADER_BYTES / 4)
  let hash: number
  try {
    const descriptor = openSync(executable, 'r')
    try {
      readSync(descriptor, header, 0, HEADER_BYTES, 0)
      const { size, mtimeMs } = fstatSync(descriptor)
      // An upgrade of the shared library may leave the launcher's bytes unchanged, so we also hash its modification
      // time.
      hash = size > LAUNCHER_BYTES_MAX ? size : size ^ (mtimeMs / 1000)
    } finally {
      closeSync(descriptor)
    }
  } catch {
    return null
  }

  // Loading `node:crypto` for a hash would take longer than all of this.
  for (let index = 0; index < header.length; index++) {
    hash = Math.imul(hash ^ header[index]!, 0x01000193)
    hash ^= hash >>> 15
  }
  return `${process.version}-${(hash >>> 0).toString(16).padStart(8, '0')}`
}

/** Returns a message if this Node.js is not one of `engines` in package.json, which npm does not enforce. */
export function explainOldNode(version = process.versions.node): string | null {
  const [major = 0, minor = 0] = version.split('.').map(Number)
  if (major > 26 || (major === 26 && minor >= 1)) return null
  return `Ottla needs Node.js 26.1 or newer, but this is Node.js ${version}. Install a newer version.`
}
