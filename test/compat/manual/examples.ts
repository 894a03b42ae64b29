/** A fenced block of a Markdown page. */
export interface Example {
  /** The line of the opening fence. */
  readonly line: number
  /** The heading of level two above it; '' before the first one. */
  readonly section: string
  readonly language: string
  readonly code: string
  /** The name in a first line such as `// billing.test.js`, or null. */
  readonly fileName: string | null
}

/** All fenced blocks of a page, also those in lists. Blocks with the language `text` are output, not examples. */
export function examplesOf(page: string): Example[] {
  const lines = page.split(/\r?\n/)
  const examples: Example[] = []
  let section = ''
  for (let index = 0; index < lines.length; index++) {
    section = /^## (.*)/.exec(lines[index]!)?.[1] ?? section
    const [, indent = '', fence, language = ''] = /^( *)(`{3,}|~{3,}) *(\S*)/.exec(lines[index]!) ?? []
    if (fence === undefined) continue
    const line = index + 1
    do index++
    while (index < lines.length && lines[index]!.trim() !== fence)
    if (index === lines.length) throw new Error(`the block in line ${line} has no end`)
    const code = lines
      .slice(line, index)
      .map(text => `${text.slice(indent.length)}\n`)
      .join('')
    const fileName = /^\/\/ ([\w.-]+\.[cm]?[jt]s)\n/.exec(code)?.[1] ?? null
    if (language !== 'text') examples.push({ line, section, language, code, fileName })
  }
  return examples
}
