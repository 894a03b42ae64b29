/**
 * Loads optional native packages, but only in tested versions. A package built for a newer Node.js can crash the
 * process while loading, which no `catch` can prevent. The version is checked at run time, because npm may install a
 * different one than package.json asks for (through `overrides` or a shared folder).
 */

type Require = (id: string) => unknown

/** Loads `file` of the native package `name`. Throws if it is not installed or its version is not one of `tested`. */
export function requireTested(
  require: Require,
  name: string,
  file: string,
  tested: readonly string[],
  manifest = `${name}/package.json`,
): unknown {
  const { version } = require(manifest) as { readonly version: string }
  if (!tested.includes(version)) throw new Error(`${name} ${version} is not a tested version (${tested.join(', ')})`)
  return require(file)
}

const fallbacks: string[] = []

/** Saves a message about a fallback, to be logged later. Packages are loaded before the logger exists. */
export function noteFallback(what: string, reason: unknown): void {
  const [line] = (reason instanceof Error ? reason.message : String(reason)).split('\n')
  fallbacks.push(`${what}: ${line}`)
}

/** Returns and clears the pending log messages about packages that failed to load. */
export function takeFallbackNotes(): string[] {
  return fallbacks.splice(0)
}
