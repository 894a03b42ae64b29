/** The README and the other pages name files, functions and each other: all of them must exist. */
import assert from 'node:assert/strict'
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { posix } from 'node:path'
import { test } from 'node:test'

const PATH = /`((?:protocol|storage|src|test|config|docs|web)\/[\w./-]*)`/g
/** Paths are relative to docs/. */
const pages = [
  ...readdirSync('docs', { recursive: true, encoding: 'utf8' }),
  ...readdirSync('.').map(name => `../${name}`),
].filter(name => name.endsWith('.md'))

function textOf(page: string): string {
  return readFileSync(`docs/${page}`, 'utf8')
}

test('files and folders named in docs/ exist', () => {
  const missing = pages.flatMap(page =>
    [...textOf(page).matchAll(PATH)]
      .filter(([, path]) => !existsSync(path!))
      .map(([, path]) => `docs/${page}: ${path}`),
  )
  assert.deepEqual(missing, [], 'Name the file that has the subject now.')
})

/** A name, perhaps with its class or an argument: `flush`, `Dispatcher.onFrame`, `forwarded(createTopics)`. */
const NAME = /^[A-Za-z]\w*(\.\w+)?(\(\w*\))?$/

test('functions and classes named beside a file in docs/internals/architecture.md are in that file', () => {
  const missing: string[] = []
  for (const [, path, description] of textOf('internals/architecture.md').matchAll(
    /^\| `([\w./-]+\.ts)` \| (.*) \|$/gm,
  )) {
    const source = readFileSync(path!, 'utf8')
    const names = [...description!.matchAll(/`([^`]+)`/g)].map(([, code]) => code!).filter(code => NAME.test(code))
    for (const code of names) {
      const words = code.match(/\w+/g)!
      if (!words.every(word => new RegExp(`\\b${word}\\b`).test(source))) missing.push(`${path} has no ${code}`)
    }
  }
  assert.deepEqual(missing, [], 'Name the function that does it now.')
})

test('links between the pages lead somewhere', () => {
  const broken: string[] = []
  for (const page of pages) {
    for (const [, file, anchor] of textOf(page).matchAll(/\]\((?!https?:)([^)#]*)(?:#([^)]*))?\)/g)) {
      const target = file === '' ? page : posix.join(page, '..', file!)
      if (!existsSync(`docs/${target}`)) broken.push(`docs/${page}: ${target}`)
      else if (anchor !== undefined && !anchorsOf(textOf(target)).includes(anchor)) {
        broken.push(`docs/${page}: ${target}#${anchor}`)
      }
    }
  }
  assert.deepEqual(broken, [])
})

/** Headings as GitHub turns them into anchors. */
function anchorsOf(text: string): string[] {
  return [...text.matchAll(/^#+ (.*)$/gm)].map(([, heading]) =>
    heading!
      .toLowerCase()
      .replace(/[^\w\- ]/g, '')
      .replaceAll(' ', '-'),
  )
}
