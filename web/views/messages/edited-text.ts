/**
 * A field cannot show stored text as it is. Browsers turn CR and CRLF into LF, bytes that are not UTF-8 have no
 * character, and JSON is easier to read without Unicode escapes. So an `EditedText` remembers the stored *spelling* of
 * each such character, and moves it along while the user edits the text around it.
 */
import { diffChars } from 'diff'

interface Spelling {
  /** The index of the character in the shown text. */
  readonly at: number
  readonly shown: string
  readonly stored: string
}

export interface EditedText {
  /** What the field shows. */
  readonly text: string
  /** Sorted by position. Undefined if the text does not come from a stored message. */
  readonly spellings?: readonly Spelling[]
  /** The earlier states, oldest first, to which Undo and Redo can return. */
  readonly past?: readonly EditedText[]
  /** Set once a replacement was too different to find its unchanged characters, which lost their spellings. */
  readonly isRespelled?: boolean
}

/** What the browser tells about an edit. */
export interface EditHints {
  /** The position of the caret after the edit, which is the end of the changed range. */
  readonly caret?: number | null
  readonly isUndoOrRedo?: boolean
}

/** The server sends each byte that is not UTF-8 as one of these lone surrogates. */
const INVALID_BYTE = /[\udc80-\udcff]/u
const IN_TEXT = new RegExp(`\\r\\n?|\\n|${INVALID_BYTE.source}`, 'gu')
const IN_JSON = /\r\n?|\\\\|\\u[dD][89abAB]\w\w\\u[dD][c-fC-F]\w\w|\\u[\da-fA-F]{4}/g
const STAYS_ESCAPED = /["\\\p{Cc}\p{Cf}\p{Cs}\p{Zl}\p{Zp}]/u
const DIFF_LIMITS = { maxEditLength: 10_000, timeout: 2000 }
/** Bounds the memory of `past`: it has about this many characters, but at least `PAST_MIN` states. */
const PAST_LENGTH_MAX = 1_000_000
const PAST_MIN = 10

/** Prepares stored text for a field. A field of one `line` cannot hold line breaks, so it gets a symbol for them. */
export function editableText(exact: string, kind: 'text' | 'json' | 'line'): EditedText {
  const spellings: Spelling[] = []
  let shortening = 0
  const text = exact.replace(kind === 'json' ? IN_JSON : IN_TEXT, (stored: string, index: number) => {
    const shown = shownFor(stored, kind === 'line' ? '↵' : '\n')
    if (shown !== stored) spellings.push({ at: index - shortening, shown, stored })
    shortening += stored.length - shown.length
    return shown
  })
  return { text, spellings }
}

function shownFor(stored: string, lineBreak: string): string {
  if (!stored.startsWith('\\')) return INVALID_BYTE.test(stored) ? '\ufffd' : lineBreak
  const character: string = JSON.parse(`"${stored}"`)
  return STAYS_ESCAPED.test(character) ? stored : character
}

/** Returns the text with the stored spelling of each character that the user has left alone. */
export function exactText({ text, spellings = [] }: EditedText): string {
  let [exact, end] = ['', 0]
  for (const { at, shown, stored } of spellings) {
    exact += text.slice(end, at) + stored
    end = at + shown.length
  }
  return exact + text.slice(end)
}

export function hasInvalidBytes({ spellings = [] }: EditedText): boolean {
  return spellings.some(({ stored }) => INVALID_BYTE.test(stored))
}

/** Returns the state after an edit that has changed the field's content to `text`. */
export function withEdit(old: EditedText, text: string, { caret, isUndoOrRedo }: EditHints = {}): EditedText {
  if (old.spellings === undefined) return { text }
  const before = { text: old.text, spellings: old.spellings, isRespelled: old.isRespelled }
  const past = [...(old.past ?? []), before].slice(-Math.max(PAST_MIN, Math.floor(PAST_LENGTH_MAX / (text.length + 1))))
  const restored = isUndoOrRedo ? old.past?.findLast(state => state.text === text) : undefined
  if (restored !== undefined) return { ...restored, past }

  const { start, tail } = changedRange(old.text, text, caret ?? text.length)
  const [oldEnd, newEnd] = [old.text.length - tail, text.length - tail]
  const isInside = ({ at, shown }: Spelling) => at + shown.length > start && at < oldEnd
  const inside = old.spellings.filter(isInside)
  const found = findUnchanged(inside, start, old.text.slice(start, oldEnd), text.slice(start, newEnd))
  const spellings = [
    ...old.spellings.filter(one => one.at < start && !isInside(one)),
    ...(found ?? []),
    ...old.spellings.filter(({ at }) => at >= oldEnd).map(one => ({ ...one, at: one.at + newEnd - oldEnd })),
  ]
  return { text, spellings, past, isRespelled: old.isRespelled || found === undefined }
}

/**
 * Counts the unchanged characters at the start and at the end. The texts alone do not tell which of two line breaks
 * was deleted, so the part after the caret is counted first.
 */
function changedRange(before: string, after: string, caret: number) {
  const shorter = Math.min(before.length, after.length)
  let [start, tail] = [0, 0]
  const growTail = (max: number) => {
    while (tail < max && before[before.length - 1 - tail] === after[after.length - 1 - tail]) tail++
  }
  growTail(Math.min(shorter, after.length - caret))
  while (start < shorter - tail && before[start] === after[start]) start++
  growTail(shorter - start)
  return { start, tail }
}

/**
 * Moves the spellings of a replaced range, which begins at `start`, to their characters in the replacement. That keeps
 * them when the user pastes a changed copy of the text. Returns undefined if the comparison takes too long.
 */
function findUnchanged(spellings: readonly Spelling[], start: number, before: string, after: string) {
  if (spellings.length === 0 || after === '') return []
  const changes = diffChars(before, after, DIFF_LIMITS)
  if (changes === undefined) return undefined
  const moved: Spelling[] = []
  let [oldAt, newAt, next] = [start, start, 0]
  for (const { added, removed, value } of changes) {
    const end = added ? oldAt : oldAt + value.length
    for (; next < spellings.length && spellings[next]!.at < end; next++) {
      const one = spellings[next]!
      const isWhole = one.at >= oldAt && one.at + one.shown.length <= end
      if (!added && !removed && isWhole) moved.push({ ...one, at: one.at + newAt - oldAt })
    }
    oldAt = end
    if (!removed) newAt += value.length
  }
  return moved
}
