/**
 * Shows invisible characters as escapes, because keys, names and errors are untrusted text. For example, U+202E
 * reverses the rest of a line, and a zero-width space makes two different names look alike.
 */
import { options, type VNode } from 'preact'

/** The characters to escape. Excludes tabs, line breaks, and the joiners U+200C and U+200D, which emoji need. */
const INVISIBLE = /(?![\t\n]|\r\n)[\p{Cc}\p{Bidi_Control}\u00ad\u200b\u2028\u2029\u2060-\u2064\ufeff]/gu
const TEXT_ATTRIBUTES = ['title', 'aria-label', 'placeholder']

/** Replaces invisible characters with Unicode escapes, which are valid in JSON and in filters. */
export function visible(text: string): string {
  return text.replace(INVISIBLE, escaped)
}

/** Escapes a space at either end of a name, with which the name would look like another one. */
export function visibleName(name: string): string {
  return name.replace(/^\s|\s$/g, escaped)
}

function escaped(character: string): string {
  return `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`
}

/** Installs a Preact hook that escapes all rendered text. Form values and link addresses are not changed. */
export function escapeInvisibleText(): void {
  const previous = options.vnode
  options.vnode = vnode => {
    // Preact represents text as a node whose `type` is null and whose `props` is the string.
    const node = vnode as { type: VNode['type'] | null; props: unknown }
    if (typeof node.props === 'string') node.props = visible(node.props)
    else if (typeof node.type === 'string') escapeAttributes(node.props as Record<string, unknown>)
    previous?.(vnode)
  }
}

function escapeAttributes(attributes: Record<string, unknown>): void {
  for (const name of TEXT_ATTRIBUTES) {
    const text = attributes[name]
    if (typeof text === 'string') attributes[name] = visible(text)
  }
}
