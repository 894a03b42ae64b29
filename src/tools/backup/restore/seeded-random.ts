import { createHash } from 'node:crypto'
import { uuidOfHash } from '../../../base/hashed-uuid.js'
import type { Random } from '../../../runtime/ports.js'

/** Numbers and uuids that are the same wherever the seed is the same. */
export function seededRandom(seed: string): Random {
  let count = 0
  const next = (): Buffer => createHash('sha256').update(`${count++} ${seed}`).digest()
  return { below: bound => next().readUIntBE(0, 6) % bound, uuid: () => uuidOfHash(next()) }
}
