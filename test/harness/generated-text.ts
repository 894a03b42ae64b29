import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'

/** Compares the text between the two groups of `pattern` with the expected text, or rewrites it if UPDATE=1. */
export function expectGenerated(file: string, pattern: RegExp, expected: string): void {
  const text = readFileSync(file, 'utf8')
  assert.match(text, pattern)
  const updated = text.replace(pattern, (_, before, after) => before + expected + after)
  if (process.env.UPDATE === '1') writeFileSync(file, updated)
  else assert.equal(text, updated, `${file} is out of date: UPDATE=1 npm test`)
}

/** Like `expectGenerated`, for the lines between `<!-- marker -->` and `<!-- /marker -->` in a Markdown page. */
export function expectBetween(file: string, marker: string, expected: string): void {
  expectGenerated(file, new RegExp(`(<!-- ${marker} -->\n)[\\s\\S]*?(<!-- /${marker} -->)`), `${expected}\n`)
}
