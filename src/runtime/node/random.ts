import { randomBytes, randomFillSync } from 'node:crypto'
import type { Random } from '../ports.js'

const TWO_53 = 2 ** 53
const TWO_26 = 2 ** 26

/** Creates a random number source backed by the operating system. */
export function createNodeRandom(): Random {
  const pool = Buffer.alloc(2048)
  let used = pool.length

  /** Returns a random 53-bit integer. */
  const bits53 = (): number => {
    if (used + 8 > pool.length) {
      randomFillSync(pool)
      used = 0
    }
    const high = pool.readUInt32LE(used) >>> 5
    const low = pool.readUInt32LE(used + 4) >>> 6
    used += 8
    return high * TWO_26 + low
  }

  return {
    below: bound => {
      if (!Number.isSafeInteger(bound) || bound <= 0) throw new RangeError(`invalid bound of random numbers: ${bound}`)
      // Reject values from the last multiple of `bound` upward, to avoid modulo bias.
      const limit = TWO_53 - (TWO_53 % bound)
      let value = bits53()
      while (value >= limit) value = bits53()
      return value % bound
    },
    uuid: () => {
      for (;;) {
        const bytes = randomBytes(16)
        bytes[6] = (bytes[6]! & 0x0f) | 0x40
        bytes[8] = (bytes[8]! & 0x3f) | 0x80
        const text = bytes.toString('base64url')
        // Like Kafka, avoid a leading '-', which looks like an option on a command line.
        if (!text.startsWith('-')) return text
      }
    },
  }
}
