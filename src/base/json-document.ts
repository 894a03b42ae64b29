import { DEPTH_MAX, DocumentError, type ParsedDocument } from './document.js'
import { JsonReader, type OnItem } from './json-reader.js'
import { compact } from './json-scanner.js'
import type { Path } from './place.js'

/** Whether to keep the value at `path` as JSON text. `first` is the value's first character. Not called for null. */
export type IsVerbatim = (path: Path, first: string | undefined) => boolean

/** Called for each item during the syntax check, before parsing. It may throw to reject an oversized document. */
type OnValue = (isContainer: boolean) => void

/**
 * Parses JSON that a user wrote, and throws DocumentError for mistakes. JSON.parse alone is not enough: its errors have
 * no position and quote the text, which may contain passwords. It also ignores repeated names and rounds numbers.
 * So we check the text first, and quote the values that `isVerbatim` selects. JSON.parse then returns their text.
 */
export function parseJsonDocument(text: string, isVerbatim: IsVerbatim, onValue?: OnValue): ParsedDocument {
  const path: (string | number)[] = []
  let quoted = ''
  let quotedUntil = text.startsWith('\ufeff') ? 1 : 0
  let isInVerbatim = false
  check(text, (step, depth, _, start) => {
    if (isInVerbatim) return undefined
    while (path.length >= depth) path.pop()
    path.push(step)
    const first = text[start]
    isInVerbatim = first !== 'n' && isVerbatim(path, first)
    onValue?.(!isInVerbatim && (first === '{' || first === '['))
    if (!isInVerbatim) return undefined
    return end => {
      // The round trip through UTF-8 replaces unpaired surrogates by U+FFFD.
      quoted += text.slice(quotedUntil, start) + JSON.stringify(Buffer.from(compact(text.slice(start, end))).toString())
      quotedUntil = end
      isInVerbatim = false
    }
  })
  return { value: JSON.parse(quoted + text.slice(quotedUntil)), offsetOf: wanted => offsetOf(text, wanted) }
}

function offsetOf(text: string, wanted: Path): number {
  let found = 0
  let matched = 0
  check(text, (step, depth, start) => {
    matched = Math.min(matched, depth - 1)
    if (matched === depth - 1 && step === wanted[matched]) [found, matched] = [start, depth]
    return undefined
  })
  return found
}

function check(text: string, onItem: OnItem): void {
  const reader = new JsonReader(text, { depthMax: DEPTH_MAX, uniqueKeys: true, onItem })
  if (reader.read() !== undefined) return
  throw new DocumentError(reader.at, reader.kind === 'syntax' ? `invalid JSON: ${reader.problem}` : reader.problem)
}
