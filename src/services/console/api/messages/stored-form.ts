/**
 * Different bytes can be shown as the same text. The page gets the *stored form* of a key, value or header, so that an
 * edit changes only what the user changed. For text and JSON, that is the *exact text*: it has its escapes and its BOM,
 * and a lone surrogate for each byte that is not UTF-8. An edited Avro or Protobuf value is encoded again.
 */
import { isUtf8 } from 'node:buffer'
import { decodeHeaderName, encodeHeaderName } from '#protocol/records/header-name.js'
import { bufferOf, plainBytes } from '../../../../serde/plain.js'

/** Matches, in Latin-1, what looks like a multi-byte character of UTF-8, or else one byte that is not ASCII. */
const NOT_ASCII = /[\xc2-\xdf][\x80-\xbf]|[\xe0-\xef][\x80-\xbf]{2}|[\xf0-\xf4][\x80-\xbf]{3}|[\x80-\xff]/g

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
