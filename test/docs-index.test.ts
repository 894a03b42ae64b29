/** The README and the index of the manual lead to every command, every page and the answers to common questions. */
import assert from 'node:assert/strict'
import { readdirSync, readFileSync } from 'node:fs'
import { test } from 'node:test'
import { dryProgram } from './src/cli/admin/dry-program.js'
import { findSection } from './support/markdown.js'

/** For each question of the index, the command or call that answers it. */
const ANSWERS: Readonly<Record<string, RegExp>> = {
  'make a produce fail?': /kafka\.fault\(\{ api: 'Produce'/,
  'wait for a consumer?': /kafka\.consumed\(/,
  'reset the broker?': /kafka\.reset\(\)/,
  'skip time?': /kafka\.clock\.advance\(/,
  'replace Testcontainers?': /--globalSetup/,
  'use pytest?': /def test_\w+\(ottla\)/,
  'find lost records?': /ottla check --topic/,
  'find out why a client cannot connect?': /ottla doctor /,
  'find a record?': /ottla consume .*--(filter|key|grep)/,
  'reset consumer offsets?': /ottla groups reset-offsets /,
  'create topics at the start?': /ottla start --seed /,
  'register a schema?': /ottla schemas register /,
  'add a dead letter queue?': /errors\.deadletterqueue\.topic\.name=/,
  'replace a disk?': /ottla cluster add-voter /,
  'add or remove a node?': /ottla cluster remove /,
  'upgrade without downtime?': /ottla cluster safe-to-stop /,
  'turn on TLS and authentication?': /ottla certificates/,
  'back up continuously?': /ottla backup .*--follow/,
  'fail over to a standby cluster?': /ottla mirror promote /,
  'change a topic config?': /ottla configs /,
  'recover a lost quorum?': /ottla recover-quorum /,
}

const links = [...readFileSync('docs/README.md', 'utf8').matchAll(/\[([^\]]+)\]\(([^)#]+)(?:#([^)]+))?\)/g)].map(
  ([, text, page, anchor]) => ({ text: text!, page: page!, anchor }),
)
const questions = links.filter(({ text }) => text.endsWith('?'))

test('the index lists every page', () => {
  const listed = new Set(['README.md', ...links.filter(link => !questions.includes(link)).map(({ page }) => page)])
  const pages = readdirSync('docs', { recursive: true, encoding: 'utf8' }).filter(name => name.endsWith('.md'))
  assert.deepEqual(
    pages.filter(page => !listed.has(page)),
    [],
    'Add the page to docs/README.md.',
  )
})

test('the index has the common questions', () => {
  assert.deepEqual(questions.map(({ text }) => text).sort(), Object.keys(ANSWERS).sort())
})

for (const { text, page, anchor } of questions) {
  test(`one link from the index answers: how do I ${text}`, () => {
    const content = readFileSync(`docs/${page}`, 'utf8')
    const section = anchor === undefined ? content.split('\n## ')[0]! : findSection(content, anchor)
    assert.match(section, ANSWERS[text]!)
  })
}

test('the synopsis in the README lists the commands of the program', () => {
  const synopsis = findSection(readFileSync('README.md', 'utf8'), 'commands')
  const listed = [...synopsis.matchAll(/^ottla (.*?) {2}/gm)].flatMap(([, names]) => names!.split(' | '))
  const { program } = dryProgram()
  const commands = program.createHelp().visibleCommands(program)
  assert.deepEqual(listed.sort(), commands.map(command => command.name()).sort())
})
