import { mkdirSync } from 'node:fs'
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
