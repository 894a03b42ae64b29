import { CURRENT_MAGIC, magic } from '#protocol/records/batch.js'
import type { File } from '#storage/disk.js'
import { baseOffsetAt, completeSizeAt, HEADER_BYTES_MAX, isIntactAt } from '#storage/segment/any-batch.js'

const CHUNK_BYTES = 1024 * 1024
/** A batch header that claims more bytes than this counts as damaged. */
const BATCH_BYTES_MAX = 256 * 1024 * 1024
/** The largest possible difference between a record's offset and its segment's base offset. */
const RELATIVE_OFFSET_MAX = 0x7fff_ffff

/** The intact batches of a segment file. After damage it calls `onDamage`, and searches for the next intact batch. */
export function* fileBatches(file: File, baseOffset: number, onDamage: (position: number) => void): Generator<Buffer> {
  let chunk: Buffer = Buffer.alloc(0)
  let chunkPosition = 0
  /** Loads a range of the file into `chunk` if necessary. Returns the range's position within `chunk`. */
  const load = (position: number, length: number): number => {
    if (Math.min(position + length, file.size) > chunkPosition + chunk.length) {
      chunk = file.read(position, Math.max(length, CHUNK_BYTES))
      chunkPosition = position
    }
    return position - chunkPosition
  }
  // A cheap header check for the byte-by-byte search after damage. It avoids computing a checksum at each position.
  const isPlausible = (at: number): boolean => {
    const relative = baseOffsetAt(chunk, at) - baseOffset
    return magic(chunk, at) === CURRENT_MAGIC && relative >= 0 && relative <= RELATIVE_OFFSET_MAX
  }
  let isSearching = false
  for (let position = 0; position < file.size;) {
    let at = load(position, HEADER_BYTES_MAX)
    const size = completeSizeAt(chunk, at, file.size - position)
    const isCandidate = size > 0 && size <= BATCH_BYTES_MAX && (!isSearching || isPlausible(at))
    if (isCandidate) at = load(position, size)
    if (isCandidate && isIntactAt(chunk, at)) {
      yield chunk.subarray(at, at + size)
      isSearching = false
      position += size
    } else {
      if (!isSearching) onDamage(position)
      isSearching = true
      position++
    }
  }
}
