/** Reads and writes ASN.1 DER, the encoding of certificates and key stores. Also reads BER's indefinite lengths. */

export const TAG = {
  boolean: 0x01,
  integer: 0x02,
  bits: 0x03,
  octets: 0x04,
  null: 0x05,
  oid: 0x06,
  utf8: 0x0c,
  printable: 0x13,
  utcTime: 0x17,
  generalizedTime: 0x18,
  sequence: 0x30,
  set: 0x31,
  /** The base tags for context-specific fields. A field's tag is the base plus the field number. */
  implicit: 0x80,
  explicit: 0xa0,
} as const

const CONSTRUCTED = 0x20
const OPEN_LENGTH = 0x80
const DEPTH_MAX = 32

export interface DerElement {
  readonly tag: number
  readonly content: Buffer
  /** The whole element, including its tag and length. */
  readonly encoded: Buffer
}

function damaged(): never {
  throw new Error('the ASN.1 data is damaged or incomplete')
}

/** The element at the start of `bytes`. */
export function readElement(bytes: Buffer, depth = 0): DerElement {
  const [tag, first] = bytes
  if (tag === undefined || first === undefined || depth > DEPTH_MAX) damaged()
  if (first === OPEN_LENGTH) {
    let end = 2
    while (bytes[end] !== 0 || bytes[end + 1] !== 0) end += readElement(bytes.subarray(end), depth + 1).encoded.length
    return { tag, content: bytes.subarray(2, end), encoded: bytes.subarray(0, end + 2) }
  }
  const lengthBytes = Math.max(0, first - OPEN_LENGTH)
  const start = 2 + lengthBytes
  if (lengthBytes > 4 || start > bytes.length) damaged()
  const end = start + (lengthBytes === 0 ? first : bytes.readUIntBE(2, lengthBytes))
  if (end > bytes.length) damaged()
  return { tag, content: bytes.subarray(start, end), encoded: bytes.subarray(0, end) }
}

export function childrenOf(element: DerElement | undefined): DerElement[] {
  if (element === undefined || (element.tag & CONSTRUCTED) === 0) damaged()
  const children: DerElement[] = []
  for (let at = 0; at < element.content.length; at += children.at(-1)!.encoded.length) {
    children.push(readElement(element.content.subarray(at)))
  }
  return children
}

export function childOf(element: DerElement | undefined, index: number): DerElement {
  return childrenOf(element)[index] ?? damaged()
}

/** The bytes of an octet string, which BER may split into parts. */
export function octetsOf(element: DerElement | undefined): Buffer {
  if (element === undefined) damaged()
  if ((element.tag & CONSTRUCTED) === 0) return element.content
  return Buffer.concat(childrenOf(element).map(part => part.content))
}

/** Reads a non-negative integer of at most 48 bits. */
export function integerOf(element: DerElement | undefined, tag: number = TAG.integer): number {
  if (element?.tag !== tag || element.content.length < 1 || element.content.length > 6) damaged()
  return element.content.readUIntBE(0, element.content.length)
}

export function isTrue(element: DerElement | undefined): boolean {
  return element?.tag === TAG.boolean && element.content.some(byte => byte !== 0)
}

/** Decodes an object identifier to dotted form, such as '2.5.4.3'. */
export function oidOf(element: DerElement | undefined): string {
  if (element?.tag !== TAG.oid || element.content.length > 256) damaged()
  const numbers: bigint[] = []
  let number = 0n
  for (const byte of element.content) {
    number = (number << 7n) | BigInt(byte & 0x7f)
    if (byte >= 0x80) continue
    numbers.push(number)
    number = 0n
  }
  const [first = damaged(), ...rest] = numbers
  const root = first < 80n ? first / 40n : 2n
  return [root, first - root * 40n, ...rest].join('.')
}

export function encode(tag: number, ...parts: readonly Uint8Array[]): Buffer {
  const length = parts.reduce((sum, part) => sum + part.length, 0)
  const digits = digitsOf(length, 256)
  return Buffer.concat([Buffer.from(length < 128 ? [tag, length] : [tag, 0x80 + digits.length, ...digits]), ...parts])
}

export function sequence(...parts: readonly Uint8Array[]): Buffer {
  return encode(TAG.sequence, ...parts)
}

export function encodeOid(oid: string): Buffer {
  const [root, second, ...rest] = oid.split('.').map(Number)
  const bytes = [root! * 40 + second!, ...rest].flatMap(number =>
    digitsOf(number, 128).map((digit, index, all) => (index < all.length - 1 ? digit | 0x80 : digit)),
  )
  return encode(TAG.oid, Buffer.from(bytes))
}

function digitsOf(number: number, base: number): number[] {
  return number < base ? [number] : [...digitsOf(Math.floor(number / base), base), number % base]
}
