/** The README and the other pages name files, functions and each other: all of them must exist. */
import assert from 'node:assert/strict'
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { posix } from 'node:path'
import { test } from 'node:test'
import { RELEASE_COMMITS } from './releases/commits.js'
import { headingAnchor } from './support/markdown.js'

const PATH = /`((?:protocol|storage|src|test|config|docs|web)\/[\w./-]*)`/g
const FOLDERS = [
  'config',
  'deploy',
  'docker',
  'docs',
  'examples',
  'protocol',
  'python',
  'src',
  'storage',
  'test',
  'web',
]

function listFiles(folder: string): string[] {
  return readdirSync(folder, { withFileTypes: true }).flatMap(entry => {
    const path = posix.join(folder, entry.name)
    if (entry.isFile()) return [path]
    const isOurs = folder === '.' ? FOLDERS.includes(path) : !/^(node_modules|\.?venv|__pycache__)$/.test(entry.name)
    return isOurs ? listFiles(path) : []
  })
}

const files = listFiles('.')
const pages = files.filter(path => path.endsWith('.md'))
const textOf = (path: string) => readFileSync(path, 'utf8')

/** Returns "path: match" for each match of a pattern that `isWrong` accepts. */
function findAll(
  paths: string[],
  pattern: RegExp,
  isWrong = (_match: RegExpExecArray, _path: string) => true,
): string[] {
  return paths.flatMap(path =>
    [...textOf(path).matchAll(pattern)].filter(match => isWrong(match, path)).map(([text]) => `${path}: ${text}`),
  )
}

function isDead(path: string, anchor?: string): boolean {
  return !existsSync(path) || (anchor !== undefined && !anchorsOf(textOf(path)).includes(anchor))
}

test('files and folders that a page names exist', () => {
  const missing = findAll(pages, PATH, ([, path], page) => isDead(path!) && isDead(posix.join(page, '..', path!)))
  assert.deepEqual(missing, [], 'Name the file that has the subject now.')
})

/** A name, perhaps with its class or an argument: `flush`, `Dispatcher.onFrame`, `forwarded(createTopics)`. */
const NAME = /^[A-Za-z]\w*(\.\w+)?(\(\w*\))?$/

test('functions and classes named beside a file in docs/internals/ are in that file', () => {
  const missing: string[] = []
  const internals = pages.filter(page => page.startsWith('docs/internals/')).map(textOf)
  for (const [, path, description] of internals.join('').matchAll(/^\| `([\w./-]+\.ts)` \| (.*) \|$/gm)) {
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
  const forms = [
    /\]\((?!https?:)([^)#]*)(?:#([^)]*))?\)/g,
    /^\[[^^\]\n]+\]: (?!https?:)([^\s#]*)(?:#(\S*))?/gm,
    /<(?:a|img|source)\b[^>]* (?:href|src|srcset)="(?!https?:)([^"#]*)(?:#([^"]*))?"/g,
  ]
  const broken = forms.flatMap(form =>
    findAll(pages, form, ([, file, anchor], page) =>
      isDead(file === '' ? page : posix.join(page, '..', file!), anchor),
    ),
  )
  assert.deepEqual(broken, [])
})

test('the pages and sections that messages, comments and settings name exist', () => {
  const texts = files.filter(path => !/\.(gz|png)$/.test(path))
  const broken = findAll(texts, /\b(docs\/[\w/-]+\.md)(?:#([\w-]+))?/g, ([, page, anchor]) => isDead(page!, anchor))
  assert.deepEqual(broken, [])
})

test('each pattern that a page passes to npm test selects a test file', () => {
  const tests = files.filter(path => path.endsWith('.test.ts'))
  const selectsNothing = (pattern: string) => pattern !== 'PATTERN' && !tests.some(path => path.includes(pattern))
  const dead = findAll(pages, /npm test --((?: \w[\w./-]*)+)/g, ([, list]) => list!.split(' ').some(selectsNothing))
  assert.deepEqual(dead, [])
})

test('pages for users name no test suites and no commits', () => {
  const forUsers = pages.filter(path => /^docs\/(?!internals\/)|^(README|CHANGELOG)/.test(path))
  const commits = Object.values(RELEASE_COMMITS).map(commit => commit.slice(0, 7))
  const pattern = new RegExp(['npm run (-s )?(compat|sim|bench|chaos|crash|fuzz|vectors)', ...commits].join('|'), 'g')
  assert.deepEqual(findAll(forUsers, pattern), [], 'Move it to docs/internals/, or name the version.')
})

const MANUAL_WORDS_MAX = 82_000
const DOCS_WORDS_MAX = 88_000
const CHANGELOG_WORDS_MAX = 6000

const countWords = (paths: string[]) => paths.flatMap(path => textOf(path).match(/\S+/g) ?? []).length

test('the README and the manual have at most 82,000 words', () => {
  const manual = pages.filter(path => path === 'README.md' || /^docs\/(?!internals\/)/.test(path))
  const words = countWords(manual)
  assert.ok(words <= MANUAL_WORDS_MAX, `They have ${words}. Cut what another page, --help or a message already says.`)
})

test('docs/ with the internals has at most 88,000 words', () => {
  const words = countWords(pages.filter(path => path.startsWith('docs/')))
  assert.ok(words <= DOCS_WORDS_MAX, `It has ${words}. Cut what another page, a comment or a test already says.`)
})

test('the changelog has at most 6,000 words', () => {
  const words = countWords(['CHANGELOG.md'])
  assert.ok(words <= CHANGELOG_WORDS_MAX, `It has ${words}. Keep the steps of an upgrade, and a few lines per release.`)
})

/** Matches commands that would download the package `ottla` from npm or PyPI if it is not installed. */
const BY_NAME =
  /\b(npx|bunx|pnpx|uvx|dlx|pipx run|(npm|pnpm|yarn|bun|pip3?|pipx|uv|poetry) (i|install|add|exec|x))(\.cmd)?["')\], +]+(-[\w=-]*["', ]+)*ottla(?![\w./-]*[\w/-])/g

test('no page, example or message asks a public registry for the name ottla, which is not ours', () => {
  const wrong = [
    'npx ottla start',
    'npx -y ottla@1',
    "pip install 'ottla[node]'",
    '[which("npx"), "ottla"]',
    'npx + " ottla',
  ]
  for (const text of wrong) assert.ok(text.match(BY_NAME), text)
  for (const text of ['npm install ./ottla.tgz', 'pip install ottla-*.whl']) assert.ok(!text.match(BY_NAME), text)
  const shipped = files.filter(path => !/^test\/|\.(gz|png)$/.test(path))
  assert.deepEqual(findAll(shipped, BY_NAME), [], 'Write node_modules/.bin/ottla, or the path of the package file.')
})

/** Headings as GitHub turns them into anchors. */
function anchorsOf(text: string): string[] {
  return [...text.replace(/^```[\s\S]*?^```/gm, '').matchAll(/^#+ (.*)$/gm)].map(([, heading]) =>
    headingAnchor(heading!),
  )
}
