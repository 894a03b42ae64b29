/** Converts IP addresses between text and 4 or 16 bytes, as Java does. */

const IPV4 = /^\d{1,3}(\.\d{1,3}){3}$/

/** Parses an address, and ignores its zone. Returns null for other text. Unlike in C, 010 is the decimal number 10. */
export function ipBytes(text: string): Buffer | null {
  if (IPV4.test(text)) {
    const parts = text.split('.').map(Number)
    return parts.every(part => part <= 255) ? Buffer.from(parts) : null
  }

  // The URL parser checks an IPv6 address, and rewrites an IPv4 address at its end as two groups.
  const address = text.split('%')[0]!.replace(/(?<=:)[\d.]{7,15}$/, end => ipBytes(end)?.join('.') ?? end)
  const url = `tcp://[${address}]`
  if (!/^[\da-f:.]+$/i.test(address) || !URL.canParse(url)) return null
  const halves = new URL(url).hostname.slice(1, -1).split('::')
  const [head = '', tail = ''] = halves.map(half => half.replace(/(\w+):?/g, (_, group) => group.padStart(4, '0')))
  return Buffer.from(head.padEnd(32 - tail.length, '0') + tail, 'hex')
}

/** Like `ipBytes`, but an IPv4-mapped IPv6 address gives its 4 bytes. */
export function unmappedIpBytes(text: string): Buffer | null {
  const bytes = ipBytes(text)
  return bytes?.toString('hex', 0, 12) === '00000000000000000000ffff' ? bytes.subarray(12) : bytes
}

/** Formats an address, as in '0:0:0:0:0:0:0:1' for '::1'. Returns null unless there are 4 or 16 bytes. */
export function ipText(bytes: Uint8Array): string | null {
  if (bytes.length === 4) return bytes.join('.')
  if (bytes.length !== 16) return null
  return Array.from({ length: 8 }, (_, at) => (bytes[at * 2]! * 256 + bytes[at * 2 + 1]!).toString(16)).join(':')
}

/** Converts an IP address to Java's form, which ACLs need. Any other text stays as it is. */
export function canonicalHost(text: string): string {
  const bytes = unmappedIpBytes(text)
  return bytes === null ? text : ipText(bytes)!
}
