import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { check, temporaryFolder } from '../../harness/checks.js'
import { defineSuite } from '../../harness/suite.js'
import { projectIn } from '../../install/package.js'
import { findSection } from '../../support/markdown.js'
import { followPage } from './follow.js'
import { assertPortsAreFree } from './terminal.js'

/** The ports of the tutorials that start nodes. */
const PORTS = [8080, 9092, 9093, 9094, 9192, 9193, 9194]

export const suite = defineSuite({
  about: "Follows the README's test and each tutorial in an empty folder. TEXT chooses pages by their path.",
  operands: '[TEXT]',
  async run(context, { operands: [match = ''] }) {
    const root = temporaryFolder(context, 'tutorials')
    const tutorials = readdirSync('docs/start').filter(name => name.startsWith('first-'))
    for (const path of ['README.md', ...tutorials.map(name => `docs/start/${name}`)]) {
      await check({ ...context, match }, path, () => followInNewFolder(path, join(root, basename(path, '.md'))))
    }
  },
})

async function followInNewFolder(path: string, folder: string): Promise<void> {
  const page = readFileSync(path, 'utf8')
  mkdirSync(folder)
  if (path === 'README.md') {
    // The README's reader has a project.
    writeFileSync(join(folder, 'package.json'), '{}')
    const sections = ['make-kafka-fail-in-a-test', 'find-the-records-that-your-consumer-loses']
    await followPage(sections.map(name => findSection(page, name)).join('\n'), projectIn(folder))
  } else {
    if (page.includes('localhost:9092')) await assertPortsAreFree(PORTS)
    await followPage(page, projectIn(folder))
  }
}
