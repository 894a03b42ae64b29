/** The first four bytes of other protocols, which clients may send to a Kafka port by mistake. */
const OPENINGS: Readonly<Record<string, string>> = {
  'GET ': 'HTTP',
  HEAD: 'HTTP',
  POST: 'HTTP',
  'PUT ': 'HTTP',
  PATC: 'HTTP',
  DELE: 'HTTP',
  OPTI: 'HTTP',
  CONN: 'HTTP',
  TRAC: 'HTTP',
  'PRI ': 'HTTP/2',
  'SSH-': 'SSH',
  PROX: 'the PROXY protocol',
  '\r\n\r\n': 'the PROXY protocol',
  AMQP: 'AMQP',
  EHLO: 'SMTP',
  HELO: 'SMTP',
}

const TLS_HANDSHAKE = 0x16
const TLS_MAJOR_VERSION = 3

/** Recognizes another protocol from the four bytes that were read as a request size. Returns null if unknown. */
export function otherProtocol(size: number): string | null {
  const bytes = [size >>> 24, (size >>> 16) & 0xff, (size >>> 8) & 0xff, size & 0xff] as const
  if (bytes[0] === TLS_HANDSHAKE && bytes[1] === TLS_MAJOR_VERSION) return 'TLS'
  return OPENINGS[String.fromCharCode(...bytes)] ?? null
}
