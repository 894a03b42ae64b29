/** An XML element in an S3 or STS response. Attributes and namespaces are dropped. */
export interface XmlElement {
  readonly name: string
  readonly children: XmlElement[]
  text: string
}

const TOKEN = /<!\[CDATA\[(.*?)\]\]>|<\?.*?\?>|<!--.*?-->|<(\/?)([\w:.-]+)(\s[^<>]*|\/)?>|([^<]+)/sy
const ENTITIES: Readonly<Record<string, string>> = { amp: '&', lt: '<', gt: '>', quot: '"', apos: "'" }

/** Parses an XML document. Returns null unless the text is one complete element. */
export function parseXml(text: string): XmlElement | null {
  const open: XmlElement[] = [{ name: '', children: [], text: '' }]
  for (TOKEN.lastIndex = 0; TOKEN.lastIndex < text.length; ) {
    const token = TOKEN.exec(text)
    if (token === null) return null
    const [, literal, slash, tag, rest, characters] = token
    const parent = open.at(-1)!
    const name = tag?.slice(tag.indexOf(':') + 1)
    if (name === undefined) parent.text += literal ?? unescaped(characters ?? '')
    else if (slash === '') {
      const element = { name, children: [], text: '' }
      parent.children.push(element)
      if (!rest?.endsWith('/')) open.push(element)
    } else if (open.length === 1 || open.pop()!.name !== name) return null
  }
  const { children } = open[0]!
  return open.length === 1 && children.length === 1 ? children[0]! : null
}

function unescaped(text: string): string {
  return text.replace(/&(?:(amp|lt|gt|quot|apos)|#(x[0-9a-fA-F]{1,6}|\d{1,7}));/g, (found, name, number) => {
    if (name !== undefined) return ENTITIES[name]!
    const point = Number(`0${number}`)
    return point <= 0x10ffff ? String.fromCodePoint(point) : found
  })
}

export function escapeXml(text: string): string {
  return text.replace(/[&<>"']/g, character => `&#${character.charCodeAt(0)};`)
}

export function childrenOf(element: XmlElement, name: string): XmlElement[] {
  return element.children.filter(child => child.name === name)
}

/** The text of the first element at this path, or '' if there is none. */
export function textAt(element: XmlElement | null, ...path: readonly string[]): string {
  const found = path.reduce((at, name) => at?.children.find(child => child.name === name) ?? null, element)
  return found?.text ?? ''
}
