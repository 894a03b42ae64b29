/**
 * node dist/test/bench/micro/crc32c.js
 * Prints what the checksum costs with each implementation.
 */
import { crc32cMakers } from '#protocol/records/checksum/crc32c.js'
import { measure } from './measure.js'

for (const bytes of [256, 1024, 2048, 4096, 8192, 16_384, 65_536, 1_048_576]) {
  const buffer = Buffer.alloc(bytes, 'a batch')
  for (const [name, make] of Object.entries(crc32cMakers)) {
    const crc32c = make()
    measure(`${bytes} bytes: ${name}`, () => void crc32c(buffer, 0, bytes))
  }
}
