/** Finds out what compiled tests load, without running them. */
import { existsSync, readFileSync } from 'node:fs'
import { posix } from 'node:path'

const IMPORT = /(?:from |import ?\(?|new URL\()['"](node:\w+|[.#][^'"]+\.js)['"]/g
const USE = /[/']bundle[/'`]|consoleUrl/
/** These use the bundle without naming it: a console serves its page, and released programs import the package. */
const IMPLICIT_USERS = /console|^dist\/test\/releases\//

/** Returns the compiled files and the built-in modules that the compiled file at `path` imports. */
export function importsOf(path: string, text: string): string[] {
  const names = [...text.matchAll(IMPORT)].map(match => match[1]!)
  return names.map(name => (name.startsWith('.') ? posix.join(path, '..', name) : name.replace('#', 'dist/')))
}

/** Returns whether one of these compiled tests, or a helper that it imports, uses the bundle. */
export function needsBundle(tests: readonly string[]): boolean {
  const paths = new Set(tests)
  for (const path of paths) {
    if (!path.startsWith('dist/test/') || !existsSync(path)) continue
    const text = readFileSync(path, 'utf8')
    if (IMPLICIT_USERS.test(path) || USE.test(text)) return true
    for (const imported of importsOf(path, text)) paths.add(imported)
  }
  return false
}
