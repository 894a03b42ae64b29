import { parseXML } from '@aws-sdk/xml-builder'

/** An XML element in an S3 or STS response. Its content is a text, or an object with the children by their names. */
export interface XmlElement {
  readonly name: string
  readonly content: string | Readonly<Record<string, unknown>>
}

/** Parses an XML document. Returns null unless its root element is complete. */
export function parseXml(text: string): XmlElement | null {
  try {
    // The parser would cut a character reference to 16 bits, and so turn an emoji in a key into another character.
    const whole = text.replace(/<!\[CDATA\[.*?(?:\]\]>|$)|&#(x[\da-f]+|\d+);/gis, (found, number) =>
      Number(`0${number}`) > 0xffff ? String.fromCodePoint(Number(`0${number}`)) : found,
    )
    const [name, content] = Object.entries<XmlElement['content']>(parseXML(whole.trimStart()))[0]!
    return { name, content }
  } catch {
    return null
  }
}

export function escapeXml(text: string): string {
  return text.replace(/[&<>"']/g, character => `&#${character.charCodeAt(0)};`)
}

export function childrenOf(element: XmlElement | null, name: string): XmlElement[] {
  const found = typeof element?.content === 'object' ? element.content[name] : undefined
  return [found ?? []].flat().map(content => ({ name, content }) as XmlElement)
}

/** The text of the first element at this path, or '' if there is none. */
export function textAt(element: XmlElement | null, ...path: readonly string[]): string {
  const content = path.reduce((at, name) => childrenOf(at, name)[0] ?? null, element)?.content ?? ''
  return typeof content === 'string' ? content : String(content['#text'] ?? '')
}
