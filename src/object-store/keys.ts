import { StoreFailure } from './object-store.js'

/** S3's limit for the length of a key, including the store's prefix. */
const KEY_BYTES_MAX = 1024

/** Throws unless the key, including its prefix, is valid both in a folder and in a bucket. */
export function expectKey(url: string, key: string): void {
  const problem = keyProblem(key)
  if (problem !== null) throw new StoreFailure('refused', `${url}: the key ${JSON.stringify(key)} ${problem}`)
}

export function isKey(key: string): boolean {
  return keyProblem(key) === null
}

function keyProblem(key: string): string | null {
  if (/(^|\/)\.{0,2}(\/|$)/.test(key)) return "has a part that is empty, '.' or '..'"
  // Reject the characters that S3's XML cannot represent.
  if (/[\p{Cc}\p{Cs}\ufffe\uffff]/u.test(key)) return 'has a control character or is not valid Unicode'
  return Buffer.byteLength(key) > KEY_BYTES_MAX ? `is longer than ${KEY_BYTES_MAX} bytes` : null
}

/** Compares keys by their UTF-8 bytes, as S3 does. */
export function compareKeys(a: string, b: string): number {
  let at = 0
  while (at < a.length && a.charCodeAt(at) === b.charCodeAt(at)) at++
  return (a.codePointAt(at) ?? -1) - (b.codePointAt(at) ?? -1)
}
