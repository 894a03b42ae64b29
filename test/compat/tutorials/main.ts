/** npm run compat -- tutorials [TEXT]: follows the README's test and each tutorial in an empty folder. */
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { runSteps } from '../../install/steps.js'
import { findSection } from '../../support/markdown.js'
import { newNode } from '../cache.js'
import { projectIn } from '../manual/project.js'
import { followPage } from './follow.js'
import { assertPortsAreFree } from './terminal.js'

/** The ports of the tutorials that start nodes. */
const PORTS = [8080, 9092, 9093, 9094, 9192, 9193, 9194]

/** Follows the pages whose path contains the text. Returns the exit status. */
export async function tutorialsMain([text = '']: readonly string[]): Promise<number> {
  const tutorials = readdirSync('docs/start').filter(name => name.startsWith('first-'))
  const paths = ['README.md', ...tutorials.map(name => `docs/start/${name}`)].filter(path => path.includes(text))
  const steps = paths.map(path => ({ name: path, run: () => followInNewFolder(path) }))
  const failed = await runSteps(steps, 1)
  process.stdout.write(`\n${steps.length - failed} passed, ${failed} failed\n`)
  return failed === 0 && steps.length > 0 ? 0 : 1
}

async function followInNewFolder(path: string): Promise<void> {
  const page = readFileSync(path, 'utf8')
  const folder = mkdtempSync(join(tmpdir(), 'ottla-tutorial-'))
  try {
    if (path === 'README.md') {
      // The README's reader has a project. A new Node.js runs the test, because it has more warnings to print.
      writeFileSync(join(folder, 'package.json'), '{}')
      await followPage(findSection(page, 'make-kafka-fail-in-a-test'), projectIn(folder, await newNode()))
    } else {
      if (page.includes('localhost:9092')) await assertPortsAreFree(PORTS)
      await followPage(page, projectIn(folder, process.execPath))
    }
  } finally {
    rmSync(folder, { recursive: true, force: true, maxRetries: 5 })
  }
}
