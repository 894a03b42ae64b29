import { readFileSync, writeFileSync } from 'node:fs'
import { availableParallelism, cpus } from 'node:os'

const PAGE = 'docs/internals/performance.md'

/** Replaces the text between `<!-- marker -->` and `<!-- /marker -->` in the page. */
export function writeTable(marker: string, table: string, page = PAGE): void {
  const text = readFileSync(page, 'utf8')
  const between = new RegExp(`(?<=<!-- ${marker} -->\n)[\\s\\S]*?(?=<!-- /${marker} -->)`)
  if (!between.test(text)) throw new Error(`${page} has no marker "${marker}"`)
  writeFileSync(
    page,
    text.replace(between, () => `${table}\n`),
  )
}

export function machine(): string {
  return `${availableParallelism()} cores of ${cpus()[0]?.model.trim() ?? process.arch}`
}
