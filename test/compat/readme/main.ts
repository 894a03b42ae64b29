import assert from 'node:assert/strict'
import { readFileSync, symlinkSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { check, part, type SuiteContext, step, temporaryFolder } from '../../harness/checks.js'
import { describeEnd, run } from '../../harness/process.js'
import { Program } from '../../harness/program.js'
import { defineSuite } from '../../harness/suite.js'
import { responds } from '../../harness/wire.js'
import { kcatSuite } from '../suites/kcat.js'
import { assertPortsAreFree } from '../tutorials/terminal.js'

const NODE_PORT = 9092
const CLUSTER_PORTS = [9192, 9292, 9392]

/** The files that exist after `npm ci`. */
const INSTALLED = ['package.json', 'node_modules', 'dist', 'config']

export const suite = defineSuite({
  about: 'Runs the commands and quick-starts of the README, exactly as written, in a folder where nothing has run yet.',
  install: kcatSuite.install,
  async run(context) {
    await assertPortsAreFree([NODE_PORT, ...CLUSTER_PORTS])
    const folder = temporaryFolder(context, 'readme')
    for (const name of INSTALLED) symlinkSync(resolve(name), join(folder, name))
    await withCommand(context, folder, 'npm start', [NODE_PORT], () =>
      check(context, 'the kcat quick-start reads the records', kcatQuickStart),
    )
    await withCommand(context, folder, 'npm run cluster', CLUSTER_PORTS)
  },
})

/** Runs a command, waits until all ports respond, calls `body`, and stops the command like Ctrl-C. */
function withCommand(parent: SuiteContext, cwd: string, command: string, ports: number[], body?: () => Promise<void>) {
  return part(parent, '', async context => {
    const program = new Program('readme', command.split(' '), { cwd })
    const group = -program.pid
    context.defer(() => signalGroup(group, 'SIGKILL'))
    await step(context, `${command} responds on ${ports.join(', ')}`, async () => {
      for (const port of ports) await program.untilServing(`127.0.0.1:${port}`)
    })
    await body?.()
    await check(context, `${command} shuts down in a controlled way after Ctrl-C`, async () => {
      // A terminal sends Ctrl-C to the whole process group.
      signalGroup(group, 'SIGINT')
      await program.exited
      assert.match(program.lastLines(), /stopped/)
      for (const port of ports) assert.equal(await responds(`127.0.0.1:${port}`), false)
    })
  })
}

function signalGroup(group: number, signal: NodeJS.Signals): void {
  try {
    process.kill(group, signal)
  } catch {
    // The whole group has ended.
  }
}

/** Returns the code block after a marker in the README. */
function blockOf(marker: string): string {
  const block = new RegExp(`<!-- ${marker} -->\n\`\`\`\\w+\n([\\s\\S]*?)\`\`\``).exec(readFileSync('README.md', 'utf8'))
  assert.ok(block !== null, `the README has no block behind <!-- ${marker} -->`)
  return block[1]!
}

async function kcatQuickStart(): Promise<void> {
  const finished = await run('sh', ['-e', '-c', blockOf('quick-start: kcat')], { timeoutMs: 60_000 })
  assert.equal(finished.code, 0, describeEnd(finished))
  assert.match(finished.stdout, /^0 0 Milena: Good night$/m)
}
