/** Converts input to UTF-8. Invalid UTF-8 is passed through, for the format's reader to accept or report. */
import { isUtf8 } from 'node:buffer'
import { FormatError } from '../formats/format.js'
import type { Chunks } from './entries.js'

const MARKS = [
  ['utf-32', 'fffe0000'],
  ['utf-32', '0000feff'],
  ['utf-8', 'efbbbf'],
  ['utf-16le', 'fffe'],
  ['utf-16be', 'feff'],
] as const
const HEAD_BYTES = 4
const ARCHIVES = [
  ['504b0304', 'a ZIP file or a workbook; unpack it, or save the sheet as CSV'],
  ['d0cf11e0', 'a workbook; save the sheet as CSV'],
  ['1f8b', 'compressed with gzip; unpack it'],
  ['28b52ffd', 'compressed with zstd; unpack it'],
] as const
/** The characters for the bytes 0x80 to 0x9f, which some versions of Node.js wrongly decode as Latin-1. */
const WINDOWS_1252 = '€\x81‚ƒ„…†‡ˆ‰Š‹Œ\x8dŽ\x8f\x90‘’“”•–—˜™š›œ\x9džŸ'
export const NAME_THE_ENCODING = 'name its encoding, as in --encoding windows-1252'

/** Decodes UTF-8. Throws FormatError if the bytes are invalid. */
export function utf8Text(bytes: Buffer): string {
  if (!isUtf8(bytes)) throw new FormatError(`the input is not UTF-8; ${NAME_THE_ENCODING}`)
  return bytes.toString()
}

/**
 * Converts a stream to UTF-8. A byte-order mark is removed, and takes precedence over `encoding`. Without either,
 * UTF-16 is detected by its zero bytes if `isText` is set. Throws FormatError.
 */
export async function* asUtf8(input: Chunks, encoding: string | undefined, isText: boolean): AsyncGenerator<Buffer> {
  let head = Buffer.alloc(0)
  let convert: Converter | undefined
  const start = () => {
    const hex = head.toString('hex', 0, HEAD_BYTES)
    const [marked, mark = ''] = MARKS.find(([, mark]) => hex.startsWith(mark)) ?? []
    convert = createConverter(marked ?? encoding ?? (isText ? guessEncoding(hex) : 'utf-8'))
    return convert(head.subarray(mark.length / 2))
  }
  for await (const chunk of input) {
    if (convert !== undefined) yield convert(chunk)
    else {
      head = Buffer.concat([head, chunk])
      // Stop buffering once a byte-order mark is ruled out, so that a short line from a terminal is not delayed.
      if (head.length >= HEAD_BYTES || (!isText && !MARKS.some(([, mark]) => mark.startsWith(head.toString('hex')))))
        yield start()
    }
  }
  if (convert === undefined) yield start()
  yield convert!()
}

function guessEncoding(hex: string): string {
  const archive = ARCHIVES.find(([start]) => hex.startsWith(start))
  if (archive !== undefined) throw new FormatError(`the input is ${archive[1]}`)
  if (/^(..000000|000000..)/.test(hex)) return 'utf-32'
  return /^..00/.test(hex) ? 'utf-16le' : hex.startsWith('00') ? 'utf-16be' : 'utf-8'
}

/** Converts a chunk to UTF-8. Call it without a chunk at the end of the input. */
type Converter = (chunk?: Buffer) => Buffer

function createConverter(encoding: string): Converter {
  if (encoding === 'utf-32') throw new FormatError('the input is UTF-32; save it as UTF-8')
  if (encoding === 'utf-8') return chunk => chunk ?? Buffer.alloc(0)
  if (encoding === 'windows-1252') {
    const character = (byte: string) => WINDOWS_1252[byte.charCodeAt(0) - 0x80]!
    return chunk => Buffer.from(chunk?.toString('latin1').replace(/[\x80-\x9f]/g, character) ?? '')
  }
  const decoder = new TextDecoder(encoding, { fatal: true, ignoreBOM: true })
  return chunk => {
    try {
      return Buffer.from(decoder.decode(chunk, { stream: chunk !== undefined }))
    } catch {
      throw new FormatError(`the input is not valid ${encoding}`)
    }
  }
}
