import { enableKeptDecoders } from '#protocol/records/compression/kept-decoders.js'
import { limitWebAssembly } from '#protocol/records/wasm.js'
import { hasRoomForWebAssembly } from '#storage/system/node-limits.js'

/** Lets this thread use the fast decoders and checksums, as far as the runtime allows and the process has room. */
export function prepareCodecs(): void {
  limitWebAssembly(hasRoomForWebAssembly)
  enableKeptDecoders(process.versions)
}
