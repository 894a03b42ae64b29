/**
 * Different bytes can be shown as the same text. The page gets the *stored form* of a key, value or header, so that an
 * edit changes only what the user changed. For text and JSON, that is the *exact text*: it has its escapes and its BOM,
 * and a lone surrogate for each byte that is not UTF-8. For Avro and Protobuf, `mergeBytes` does that work.
 */
import { isUtf8 } from 'node:buffer'
import { diffArrays } from 'diff'
import { decodeHeaderName, encodeHeaderName } from '#protocol/records/header-name.js'
import { bufferOf, plainBytes } from '../../../../serde/plain.js'

/** Matches, in Latin-1, what looks like a multi-byte character of UTF-8, or else one byte that is not ASCII. */
const NOT_ASCII = /[\xc2-\xdf][\x80-\xbf]|[\xe0-\xef][\x80-\xbf]{2}|[\xf0-\xf4][\x80-\xbf]{3}|[\x80-\xff]/g
/** The time of a diff grows with the size times the number of differences. */
const DIFF_LIMITS = { maxEditLength: 4000, timeout: 1000 }

export function exactText(stored: Uint8Array): string {
  const bytes = bufferOf(stored)
  if (isUtf8(bytes)) return bytes.toString()
  return bytes.toString('latin1').replace(NOT_ASCII, sequence => decodeHeaderName(Buffer.from(sequence, 'latin1')))
}

/** The reverse of `exactText`. Throws FormatError if the text does not fit the format. */
export function exactBytes(text: string, format: 'text' | 'json'): Buffer {
  plainBytes(text.replace(/[\udc80-\udcff]/gu, '\ufffd'), format)
  return encodeHeaderName(text)
}

/** Replaces the bytes from `start` up to `end`. */
interface Change {
  readonly start: number
  readonly end: number
  readonly bytes: Uint8Array
}

/**
 * Merges two versions of `base`, which is our encoding of the original value: `stored` is its producer's encoding, and
 * `edited` is our encoding of the edited value. A merge knows no format, so this yields guesses, and the caller must
 * check what they mean. There are none if the versions differ too much.
 */
export function* mergeBytes(base: Uint8Array, stored: Uint8Array, edited: Uint8Array): Generator<Buffer> {
  const [spellings, edits] = [changesOf(base, stored), changesOf(base, edited)]
  if (spellings === undefined || edits === undefined) return
  const kept = spellings.filter(({ start, end }) => !edits.some(edit => edit.start < end && start < edit.end))
  yield applyChanges(base, [...edits, ...kept])

  // The producer may have put the edited field elsewhere. Look for its bytes, with the tag before them.
  if (edits.length === 0) return
  const [start, end] = [Math.max(0, edits[0]!.start - 1), edits.at(-1)!.end]
  const field = base.subarray(start, end)
  const bytes = edited.subarray(start, end + edited.length - base.length)
  for (const at of new Set([bufferOf(stored).indexOf(field), bufferOf(stored).lastIndexOf(field)])) {
    if (at >= 0) yield applyChanges(stored, [{ start: at, end: at + field.length, bytes }])
  }
}

function applyChanges(base: Uint8Array, changes: readonly Change[]): Buffer {
  const pieces: Uint8Array[] = []
  let at = 0
  for (const { start, end, bytes } of changes.toSorted((a, b) => a.start - b.start || a.end - b.end)) {
    pieces.push(base.subarray(at, start), bytes)
    at = end
  }
  return Buffer.concat([...pieces, base.subarray(at)])
}

function changesOf(before: Uint8Array, after: Uint8Array): Change[] | undefined {
  let end = 0
  return diffArrays([...before], [...after], DIFF_LIMITS)?.flatMap(({ added, removed, count, value }) => {
    const start = end
    if (!added) end += count
    return added || removed ? [{ start, end, bytes: Uint8Array.from(added ? value : []) }] : []
  })
}
