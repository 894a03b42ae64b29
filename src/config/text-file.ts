import { isUtf8 } from 'node:buffer'

/** Whether the bytes are UTF-8 text. Null bytes rule that out: UTF-16 without a byte-order mark is valid UTF-8. */
export function isText(bytes: Uint8Array): boolean {
  return isUtf8(bytes) && !bytes.includes(0)
}

/** Decodes UTF-8 text, and drops its byte-order mark. For other bytes, throws the error that `refusal` creates. */
export function decodeText(
  bytes: Uint8Array,
  refusal = (problem: string) => new Error(problem),
  fix = 'save it as UTF-8',
): string {
  if (isText(bytes)) return new TextDecoder().decode(bytes)

  // Decoding replaces invalid bytes, so the first of them is where the bytes differ after a round trip.
  const replaced = Buffer.from(Buffer.from(bytes).toString())
  let at = 0
  let line = 1
  for (; bytes[at] && bytes[at] === replaced[at]; at++) if (bytes[at] === 0x0a) line++
  throw refusal(`it is not UTF-8 text at line ${line}, byte ${at + 1}; ${fix}`)
}

/** Decodes a file of one line, such as a password, without the end of that line. Returns '' if it has more lines. */
export function decodeLine(bytes: Uint8Array, refusal: (problem: string) => Error): string {
  const line = decodeText(bytes, refusal).replace(/[\r\n]\s*$/, '')
  return /[\r\n]/.test(line) ? '' : line
}
