/**
 * The text of a file that a user wrote: UTF-8, UTF-16 with a byte-order mark, or else Latin-1, the encoding in which
 * Kafka reads properties files.
 */
export function decodeText(bytes: Uint8Array): string {
  try {
    return new TextDecoder('utf-8', { fatal: true }).decode(bytes)
  } catch {
    const [first, second] = bytes
    if (first === 0xff && second === 0xfe) return new TextDecoder('utf-16le').decode(bytes)
    if (first === 0xfe && second === 0xff) return new TextDecoder('utf-16be').decode(bytes)
    // Decode with Buffer, because TextDecoder treats 'latin1' as Windows-1252.
    return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('latin1')
  }
}
