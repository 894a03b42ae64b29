import assert from 'node:assert/strict'
import { readFileSync, symlinkSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { check, part, type SuiteContext, step } from '../../harness/checks.js'
import { defineSuite } from '../../harness/suite.js'
import { responds } from '../../harness/wire.js'
import { codeBlocks } from '../../support/markdown.js'
import type { Project } from '../packed/project.js'
import { emptyProject } from '../packed/scratch.js'
import { assertPortsAreFree, Terminal } from '../packed/terminal.js'
import { kcatSuite } from '../suites/kcat.js'

const NODE_PORT = 9092
const CLUSTER_PORTS = [9192, 9292, 9392]

/** The files that exist after `npm ci`. */
const INSTALLED = ['package.json', 'node_modules', 'dist', 'config']

export const suite = defineSuite({
  about: 'Runs the commands and quick-starts of the README, exactly as written, in a folder where nothing has run yet.',
  install: kcatSuite.install,
  async run(context) {
    await assertPortsAreFree([NODE_PORT, ...CLUSTER_PORTS])
    const clone = emptyProject(context)
    for (const name of INSTALLED) symlinkSync(resolve(name), join(clone.folder, name))
    await withCommand(context, clone, 'npm start', [NODE_PORT], () =>
      check(context, 'the kcat quick-start reads the records', () => kcatQuickStart(clone)),
    )
    await withCommand(context, clone, 'npm run cluster', CLUSTER_PORTS)
  },
})

/** Runs a command, waits until all ports respond, calls `body`, and stops the command with Ctrl-C. */
function withCommand(parent: SuiteContext, clone: Project, command: string, ports: number[], body?: () => unknown) {
  return part(parent, '', async context => {
    const terminal = new Terminal(command, clone)
    context.defer(() => terminal.close())
    await step(context, `${command} responds on ${ports.join(', ')}`, async () => {
      for (const port of ports) await terminal.until(() => responds(`127.0.0.1:${port}`))
    })
    await body?.()
    await check(context, `${command} shuts down in a controlled way after Ctrl-C`, async () => {
      await terminal.interrupt()
      assert.match(terminal.output, /stopped/)
      for (const port of ports) assert.equal(await responds(`127.0.0.1:${port}`), false)
    })
  })
}

async function kcatQuickStart({ run }: Project): Promise<void> {
  const block = codeBlocks(readFileSync('README.md', 'utf8')).find(({ marker }) => marker === 'quick-start: kcat')
  assert.ok(block, 'the README has no block behind <!-- quick-start: kcat -->')
  assert.match(await run(['sh', '-ec', block.code], { timeoutMs: 60_000 }), /^0 0 Milena: Good night$/m)
}
