/**
 * Transcripts are files with commands and their expected output. A test runs the commands and compares the output. With
 * UPDATE=1 it writes the actual output into the file; review the diff.
 *
 *     # explains the scenario
 *     join g1 as a
 *     ----
 *     #1 -> MEMBER_ID_REQUIRED member=a-1
 *
 *     advance 3000
 *     ----
 */
import assert from 'node:assert/strict'
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { test } from 'node:test'

/** The source folder with the files of a test, relative to the compiled test. */
export function sourceFolder(compiledUrl: string, name: string): URL {
  return new URL(`${name}/`, compiledUrl.replace('/dist/test/', '/test/'))
}

/** Splits a command into its verb, its plain words and its words of the form `name=value`. */
export function parseCommand(line: string): [verb: string, plain: string[], words: Map<string, string>] {
  const [verb = '', ...rest] = line.split(' ')
  const pairs = rest.filter(word => word.includes('=')).map(word => word.split(/=(.*)/, 2) as [string, string])
  return [verb, rest.filter(word => word !== '' && !word.includes('=')), new Map(pairs)]
}

/** Runs one command of a transcript and returns its output in lines. */
export type Run = (command: string) => readonly string[]

/** Declares a test for each transcript in a folder. `begin` prepares each of them. */
export function testTranscripts(folder: URL, begin: () => Run): void {
  for (const name of readdirSync(folder)
    .filter(file => file.endsWith('.txt'))
    .sort()) {
    test(`transcript: ${name.replace(/\.txt$/, '').replaceAll('-', ' ')}`, () => {
      const url = new URL(name, folder)
      const expected = readFileSync(url, 'utf8')
      const actual = replayed(expected, begin())
      if (process.env.UPDATE === '1') writeFileSync(url, actual)
      else assert.equal(actual, expected, `${name} differs; UPDATE=1 writes it anew`)
    })
  }
}

/** The transcript with the actual output of its commands. */
function replayed(text: string, run: Run): string {
  const blocks = text.trimEnd().split(/\n\n+/)
  const written = blocks.map(block => {
    const lines = block.split('\n')
    const end = lines.indexOf('----')
    const head = end === -1 ? lines : lines.slice(0, end)
    const commands = head.filter(line => line !== '' && !line.startsWith('#'))
    if (commands.length === 0) return head.join('\n')
    return [...head, '----', ...commands.flatMap(command => run(command))].join('\n')
  })
  return `${written.join('\n\n')}\n`
}
