/*
 * Native packages are optional: each has a fallback. A native package that was built for a newer Node.js can end the
 * whole process while it is loaded, and no `catch` helps. npm may install another version than this package asks for
 * (`overrides`, a shared folder). So the version is checked first, and only tested versions are loaded.
 */

type Require = (id: string) => unknown

/** Loads `file` of the native package `name`. Throws if it is not installed or its version is not one of `tested`. */
export function requireTested(require: Require, name: string, file: string, tested: readonly string[]): unknown {
  const { version } = require(`${name}/package.json`) as { readonly version: string }
  if (!tested.includes(version)) throw new Error(`${name} ${version} is not a tested version (${tested.join(', ')})`)
  return require(file)
}

const fallbacks: string[] = []

/** Remembers that a fallback is used, for the log: packages are loaded before there is a logger. */
export function noteFallback(what: string, reason: unknown): void {
  const [line] = (reason instanceof Error ? reason.message : String(reason)).split('\n')
  fallbacks.push(`${what}: ${line}`)
}

/** Returns and clears the pending log messages about packages that failed to load. */
export function takeFallbackNotes(): string[] {
  return fallbacks.splice(0)
}
