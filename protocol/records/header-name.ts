/*
 * Converts header names between bytes and text. A name should be UTF-8, but brokers do not check that. So that a copy
 * keeps any name, each byte above 0x7f of an invalid name becomes a lone surrogate from U+DC80 to U+DCFF, as with
 * Python's `surrogateescape`. No valid name has such a character.
 */
import { isUtf8 } from 'node:buffer'

const ESCAPE_BASE = 0xdc00
/** With the flag `u`, this does not match the second half of a surrogate pair. */
const ESCAPED_BYTE = /([\udc80-\udcff])/u

export function decodeHeaderName(bytes: Buffer): string {
  const text = bytes.toString('utf8')
  if (!text.includes('\ufffd') || isUtf8(bytes)) return text
  return bytes.toString('latin1').replace(/[\x80-\xff]/g, byte => String.fromCharCode(ESCAPE_BASE + byte.charCodeAt(0)))
}

export function encodeHeaderName(name: string): Buffer {
  if (!ESCAPED_BYTE.test(name)) return Buffer.from(name)
  const parts = name.split(ESCAPED_BYTE)
  return Buffer.concat(
    parts.map((part, at) => (at % 2 ? Buffer.of(part.charCodeAt(0) - ESCAPE_BASE) : Buffer.from(part))),
  )
}

export function headerNameBytes(name: string): number {
  return ESCAPED_BYTE.test(name) ? encodeHeaderName(name).length : Buffer.byteLength(name)
}
