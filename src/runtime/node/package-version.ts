import { readFileSync } from 'node:fs'
import { valueOr } from '#storage/control-flow.js'

/** Returns the folder of the installed package. */
export function packageRoot(): URL {
  // This code runs either from a bundled script in dist/bundle or as an unbundled module in dist/src.
  return new URL(import.meta.url.endsWith('.cjs') ? '../../' : '../../../../', import.meta.url)
}

/** Reads Ottla's version from package.json. Returns null if a deployment has left that file out. */
export function readPackageVersion(): string | null {
  return valueOr(() => JSON.parse(readFileSync(new URL('package.json', packageRoot()), 'utf8')).version ?? null, null)
}
