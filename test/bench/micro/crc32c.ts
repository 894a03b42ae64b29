/**
 * node dist/test/bench/micro/crc32c.js
 * Prints what the checksum costs with each implementation that works on this machine.
 */
import { crc32cImplementations } from '#protocol/records/checksum/crc32c.js'
import { measure } from './measure.js'

for (const bytes of [256, 1024, 2048, 4096, 8192, 16_384, 65_536, 1_048_576]) {
  const buffer = Buffer.alloc(bytes, 'a batch')
  for (const { name, crc32c } of crc32cImplementations()) {
    measure(`${bytes} bytes: ${name}`, () => void crc32c(buffer, 0, bytes))
  }
}
