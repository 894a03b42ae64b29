/*
 * The two copy operations of LZ77 compression. They copy words, which the engine compiles to plain loads and stores.
 * Most copies are short, so the first sixteen bytes are copied without a loop, which avoids a mispredicted branch. If
 * there is room, up to `SLACK_BYTES` too many bytes are written; later data overwrites them.
 */
const SLACK_BYTES = 16

export interface Views {
  readonly source: DataView
  readonly target: DataView
}

/** Creates a view of an array for `copyLiteral` and `copyMatch`. */
export function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
}

/** Copies `source[at, at + length)` to `target[to...]`. Both ranges must be within their views. */
export function copyLiteral(source: DataView, at: number, target: DataView, to: number, length: number): void {
  const stop = to + length
  if (at + length + SLACK_BYTES > source.byteLength || stop + SLACK_BYTES > target.byteLength) {
    for (; to < stop; to++, at++) target.setUint8(to, source.getUint8(at))
    return
  }
  target.setInt32(to, source.getInt32(at, true), true)
  target.setInt32(to + 4, source.getInt32(at + 4, true), true)
  target.setInt32(to + 8, source.getInt32(at + 8, true), true)
  target.setInt32(to + 12, source.getInt32(at + 12, true), true)
  for (to += 16, at += 16; to < stop; to += 8, at += 8) {
    target.setInt32(to, source.getInt32(at, true), true)
    target.setInt32(to + 4, source.getInt32(at + 4, true), true)
  }
}

/**
 * Copies `length` bytes to `target[to...]` from `distance` bytes before it, in ascending order: if the distance is
 * shorter than the length, the bytes repeat. Both ranges must be within the view.
 */
export function copyMatch(target: DataView, to: number, distance: number, length: number): void {
  const stop = to + length
  let from = to - distance
  if (distance < 4 || stop + SLACK_BYTES > target.byteLength) {
    for (; to < stop; to++, from++) target.setUint8(to, target.getUint8(from))
    return
  }
  // Copy the words in ascending order, because an overlapping match reads bytes that were just written.
  target.setInt32(to, target.getInt32(from, true), true)
  target.setInt32(to + 4, target.getInt32(from + 4, true), true)
  target.setInt32(to + 8, target.getInt32(from + 8, true), true)
  target.setInt32(to + 12, target.getInt32(from + 12, true), true)
  for (to += 16, from += 16; to < stop; to += 8, from += 8) {
    target.setInt32(to, target.getInt32(from, true), true)
    target.setInt32(to + 4, target.getInt32(from + 4, true), true)
  }
}
