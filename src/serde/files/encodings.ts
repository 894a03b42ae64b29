/** Converts input to UTF-8. Invalid UTF-8 is passed through, for the format's reader to accept or report. */
import { isUtf8 } from 'node:buffer'
import { FormatError } from '../formats/format.js'
import type { Chunks, Note } from './entries.js'

const MARKS = Object.entries({ efbbbf: 'utf-8', fffe: 'utf-16le', feff: 'utf-16be' })
/** UTF-16, archives and workbooks have a null byte among their first bytes. */
const HEAD_BYTES = 16
/** What Windows-1252, which accepts all bytes, makes of UTF-8 and of the code pages of DOS. */
const MISREAD = /[ÂÃ][\xa0-\xbf]|â€|[\x80-\x9f]/
export const NAME_THE_ENCODING = 'name its encoding, as in --encoding windows-1252'

/** Decodes UTF-8. Throws FormatError if the bytes are invalid. */
export function utf8Text(bytes: Buffer): string {
  const text = bytes.toString()
  if (!text.includes('\ufffd') || isUtf8(bytes)) return text
  throw new FormatError(`the input is not UTF-8; ${NAME_THE_ENCODING}`)
}

/**
 * Converts a stream from `encoding` to UTF-8, and drops its byte-order mark. Throws FormatError if the mark belongs to
 * another encoding, or if the stream is binary although `isText` is set.
 */
export function asUtf8(
  input: Chunks,
  { encoding = 'utf-8', note }: { readonly encoding?: string | undefined; readonly note: Note },
  isText: boolean,
): AsyncGenerator<Buffer> {
  const unmarked = (head: Buffer) => withoutMark(head, encoding)
  if (encoding === 'utf-8') return withHead(input, head => (isText ? expectText(unmarked(head)) : unmarked(head)))
  return withHead(decode(withHead(input, unmarked), encoding, note), expectText)
}

/** Passes the first bytes through `check`. It waits only for the end of a line, which may come from a terminal. */
async function* withHead(input: Chunks, check: (head: Buffer) => Buffer): AsyncGenerator<Buffer> {
  let head: Buffer | null = Buffer.alloc(0)
  for await (const chunk of input) {
    if (head === null) yield chunk
    else {
      head = Buffer.concat([head, chunk])
      if (head.length < HEAD_BYTES && !head.includes('\n')) continue
      yield check(head)
      head = null
    }
  }
  if (head !== null) yield check(head)
}

function withoutMark(head: Buffer, encoding: string): Buffer {
  const [mark = '', marked = encoding] = MARKS.find(([mark]) => head.toString('hex', 0, 3).startsWith(mark)) ?? []
  // Almost all bytes are valid UTF-16. In the right byte order, there is a delimiter or a line break among them.
  if (mark === '' && encoding.startsWith('utf-16') && /^[^\t-~]+$/.test(new TextDecoder(encoding).decode(head))) {
    throw new FormatError(`the input does not seem to be ${encoding}; check --encoding`)
  }
  if (marked === encoding) return head.subarray(mark.length / 2)
  throw new FormatError(
    `the input begins with the byte-order mark of ${marked.toUpperCase()}; use --encoding ${marked}`,
  )
}

function expectText(head: Buffer): Buffer {
  const at = head.subarray(0, HEAD_BYTES).indexOf(0)
  if (at < 0) return head
  throw new FormatError(
    `the input is not text, because byte ${at + 1} is null. Unpack an archive, save a workbook as CSV, ` +
      'or name the encoding, as in --encoding utf-16le or utf-16be',
  )
}

async function* decode(input: Chunks, encoding: string, note: Note): AsyncGenerator<Buffer> {
  const decoder = new TextDecoder(encoding, { fatal: true, ignoreBOM: true })
  let line = 1
  let isDoubted = false
  const textOf = (chunk?: Buffer) => {
    try {
      // Outside of stream mode, Node.js decodes Windows-1252 as Latin-1, and so loses the euro sign.
      const text = decoder.decode(chunk, { stream: chunk !== undefined })
      // Node.js lacks the syllables that Windows adds to EUC-KR, and decodes some of them to control characters.
      if (encoding === 'euc-kr' && /[\x80-\x9f]/.test(text)) throw new RangeError()
      return text
    } catch {
      const [valid = ''] = new TextDecoder(encoding).decode(chunk).split(/[\ufffd\x80-\x9f]/, 1)
      const place = line + valid.split('\n').length - 1
      throw new FormatError(`the input is not valid ${encoding} in or after line ${place}; check --encoding`)
    }
  }
  const convert = (chunk?: Buffer) => {
    const text = textOf(chunk)
    const odd = encoding === 'windows-1252' && !isDoubted ? text.search(MISREAD) : -1
    if (odd >= 0) {
      isDoubted = true
      const place = line + text.slice(0, odd).split('\n').length - 1
      note(`line ${place} seems to be in another encoding than ${encoding}, so check its special characters`)
    }
    line += text.split('\n').length - 1
    return Buffer.from(text)
  }
  for await (const chunk of input) yield convert(chunk)
  yield convert()
}
