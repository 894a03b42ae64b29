import { createHash } from 'node:crypto'
import { printable } from '../../runtime/text.js'

const LENGTH_MAX = 255
const HASH_LENGTH = 12

/**
 * A name that a user chose, as the value of a label. A name that has to be escaped or shortened ends with its hash,
 * because two series must not have the same labels.
 */
export function labelOf(name: string): string {
  if (name.length <= LENGTH_MAX && printable(name) === name) return name
  const start = printable(name.slice(0, LENGTH_MAX)).slice(0, LENGTH_MAX - HASH_LENGTH - 1)
  const hash = createHash('sha256').update(name).digest('hex').slice(0, HASH_LENGTH)
  return `${start.replace(/[\ud800-\udbff]$/, '')}~${hash}`
}
