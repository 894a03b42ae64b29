import { readFileSync } from 'node:fs'

/** Reads Ottla's version from package.json. Returns null if a deployment has left that file out. */
export function readPackageVersion(): string | null {
  // This code runs either from a bundled script in dist/bundle or as an unbundled module in dist/src.
  const root = import.meta.url.endsWith('.cjs') ? '../../' : '../../../../'
  try {
    return JSON.parse(readFileSync(new URL(`${root}package.json`, import.meta.url), 'utf8')).version ?? null
  } catch {
    return null
  }
}
