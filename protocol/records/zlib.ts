import { createRequire } from 'node:module'

type Zlib = typeof import('node:zlib')

let zlib: Zlib | undefined

/** Returns node:zlib. It is loaded on first use, because a start does not need it. */
export function loadZlib(): Zlib {
  return (zlib ??= createRequire(import.meta.url)('node:zlib') as Zlib)
}
