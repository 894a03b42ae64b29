import { readFileSync } from 'node:fs'
import { loadCompressionsWhenNeeded } from '#protocol/records/compression/compression.js'
import { limitWebAssembly } from '#protocol/records/wasm.js'
import { hasRoomForWebAssembly } from '#storage/system/node-limits.js'

/** Lets this thread load codecs and checksums on their first use, as far as the process has room for them. */
export function prepareCodecs(): void {
  limitWebAssembly(hasRoomForWebAssembly)
  loadCompressionsWhenNeeded(path => readFileSync(path), process.versions)
}
