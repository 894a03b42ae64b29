/** The anchor that GitHub gives to a heading. */
export function headingAnchor(heading: string): string {
  return heading
    .toLowerCase()
    .replace(/[^\w\- ]/g, '')
    .replaceAll(' ', '-')
}

/** Returns the section of a page that has this anchor, with its subsections. Throws if there is no such section. */
export function findSection(page: string, anchor: string): string {
  // Code blocks are matched too, so that a shell comment is not taken for a heading.
  const headings = [...page.matchAll(/^```[\s\S]*?^```$|^(#+) (.*)$/gm)].filter(([, level]) => level !== undefined)
  const start = headings.find(([, , title]) => headingAnchor(title!) === anchor)
  if (start === undefined) throw new Error(`the page has no section #${anchor}`)
  const end = headings.find(heading => heading.index > start.index && heading[1]!.length <= start[1]!.length)
  return page.slice(start.index, end?.index)
}

/** A fenced block of a Markdown page. */
export interface CodeBlock {
  /** The line of the opening fence. */
  readonly line: number
  /** The heading of level two above it; '' before the first one. */
  readonly section: string
  /** The text of an HTML comment in the line above, or null. */
  readonly marker: string | null
  readonly language: string
  readonly code: string
  /** The name in a first line such as `// billing.test.js` or `# seed.yaml`, or null. */
  readonly fileName: string | null
}

/** Returns all fenced blocks of a page, also those in lists. */
export function codeBlocks(page: string): CodeBlock[] {
  const lines = page.split(/\r?\n/)
  const blocks: CodeBlock[] = []
  let section = ''
  for (let index = 0; index < lines.length; index++) {
    section = /^## (.*)/.exec(lines[index]!)?.[1] ?? section
    const [, indent = '', fence, language = ''] = /^( *)(`{3,}|~{3,}) *(\S*)/.exec(lines[index]!) ?? []
    if (fence === undefined) continue
    const marker = /^ *<!-- (.*) -->$/.exec(lines[index - 1] ?? '')?.[1] ?? null
    const line = index + 1
    index = lines.findIndex((text, at) => at >= line && text.trim() === fence)
    if (index === -1) throw new Error(`the block in line ${line} has no end`)
    const code = lines.slice(line, index).reduce((all, text) => `${all}${text.slice(indent.length)}\n`, '')
    const fileName = /^(?:\/\/|#) ([\w.-]+\.\w+)\n/.exec(code)?.[1] ?? null
    blocks.push({ line, section, marker, language, code, fileName })
  }
  return blocks
}

/** Returns the blocks that a reader copies. Blocks with the language `text` are output, not examples. */
export function examplesOf(page: string): CodeBlock[] {
  return codeBlocks(page).filter(({ language }) => language !== 'text')
}
