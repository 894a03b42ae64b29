/** Java's POSIX classes, such as `\p{Lower}`, each with the characters to put between square brackets. */
const POSIX_CLASSES = new Map([
  ['Lower', 'a-z'],
  ['Upper', 'A-Z'],
  ['Alpha', 'a-zA-Z'],
  ['Digit', '0-9'],
  ['Alnum', 'a-zA-Z0-9'],
  ['XDigit', '0-9a-fA-F'],
  ['Punct', '!-/:-@\\[-`{-~'],
  ['Graph', '!-~'],
  ['Print', ' -~'],
  ['Blank', ' \\t'],
  ['Space', ' \\t-\\r'],
])
const ANCHORS = new Map([
  ['\\A', '^'],
  ['\\z', '$'],
  ['\\Z', '$'],
])

/** Matches one token of a Java pattern: `\Q...\E`, `\p{Name}`, an escape, `{n,m}`, `&&`, or a single character. */
const TOKEN = /\\Q.*?(?:\\E|$)|\\[pP]\{\w+\}|\\.|\{\d+,?\d*\}|&&|./gsu

/**
 * Translates a Java regular expression to JavaScript. Throws for syntax that JavaScript lacks, such as possessive
 * quantifiers; the flag `u` keeps such syntax from being misread. RE2 would not do, because mapping rules use
 * lookahead.
 */
export function javaPattern(pattern: string): RegExp {
  const [prefix = '', flags = ''] = /^\^?\(\?([is]+)\)/.exec(pattern) ?? []
  let source = prefix.startsWith('^') ? '^' : ''
  let isInClass = false
  let previous = ''
  for (const [token] of pattern.slice(prefix.length).matchAll(TOKEN)) {
    if (isInClass && (token === '[' || token === '&&')) throw new Error('nested character classes are not supported')
    const isLiteral: boolean =
      token === '}' ||
      (token === ']' && (!isInClass || /\[\^?$/.test(source))) ||
      (token === '-' && /^\\[dswp]/i.test(previous))
    source += isLiteral ? literal(token) : translate(token, isInClass)
    if (!isLiteral && (token === '[' || token === ']')) isInClass = token === '['
    previous = token
  }
  return new RegExp(source, `${flags}u`)
}

function translate(token: string, isInClass: boolean): string {
  if (token.startsWith('\\Q')) return literal(token.slice(2).replace(/\\E$/, ''))
  if (/^\\[^a-zA-Z\d]/.test(token)) return literal(token.slice(1))
  const members = POSIX_CLASSES.get(token.slice(3, -1))
  if (members === undefined) return ANCHORS.get(token) ?? token
  const isNegated = token.startsWith('\\P')
  if (isInClass && isNegated) throw new Error(`${token} in a character class is not supported`)
  return isInClass ? members : `[${isNegated ? '^' : ''}${members}]`
}

function literal(text: string): string {
  return text.replace(/./gsu, character => `\\u{${character.codePointAt(0)!.toString(16)}}`)
}
