import { existsSync, mkdirSync, readFileSync, rmSync } from 'node:fs'
import { homedir } from 'node:os'
import { dirname, join } from 'node:path'

/**
 * The folder for all installed programs. It is outside the project, so that a new checkout finds them again.
 * `OTTLA_COMPAT` overrides it.
 */
export const cacheDirectory = process.env.OTTLA_COMPAT ?? join(homedir(), '.cache', 'ottla-compat')

/** The folder for the logs of nodes and clients. The runner gives each suite its own. */
export const logDirectory = process.env.OTTLA_TEST_LOGS ?? join(cacheDirectory, 'logs')

/** Returns the path of the log with this name, and creates its folder. */
export function logPath(name: string): string {
  const path = join(logDirectory, `${name}.log`)
  mkdirSync(dirname(path), { recursive: true })
  return path
}

export function hasMounts(folder: string): boolean {
  return existsSync('/proc/mounts') && readFileSync('/proc/mounts', 'utf8').includes(folder)
}

/**
 * Removes a folder unless something is mounted in it. A killed test may have left a bind mount, and the files behind
 * that mount must not be deleted.
 */
export function removeUnlessMounted(folder: string): void {
  if (hasMounts(folder)) {
    console.log(`${folder} is kept, because something is mounted in it`)
    return
  }
  try {
    rmSync(folder, { recursive: true, force: true, maxRetries: 5 })
  } catch (error) {
    console.log(`${folder} is kept: ${(error as Error).message}`)
  }
}
