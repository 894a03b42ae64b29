import assert from 'node:assert/strict'
import { type ChildProcess, spawn } from 'node:child_process'
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { type CheckResult, check, type SuiteContext } from '../../harness/checks.js'
import { describeEnd, run } from '../../harness/process.js'
import { answers } from '../../support/spawned-broker.js'
import { eventually } from '../../support/wait.js'
import { kcatSuite } from '../suites/kcat.js'

/*
 * npm run compat -- readme: runs the commands and the quick-starts of the README, exactly as written, in a folder where
 * nothing has run yet.
 */
const START_MS_MAX = 60_000
const NODE_PORT = 9092
const CLUSTER_PORTS = [9192, 9292, 9392]

/** The files that exist after `npm ci`. */
const INSTALLED = ['package.json', 'node_modules', 'dist', 'config']

/** `npm run compat -- readme`. Returns the exit status. */
export async function readmeMain(): Promise<number> {
  await kcatSuite.install()
  for (const port of [NODE_PORT, ...CLUSTER_PORTS]) {
    if (await answers(port)) throw new Error(`port ${port} is in use, but the README's commands need it`)
  }
  const folder = mkdtempSync(join(tmpdir(), 'ottla-readme-'))
  for (const name of INSTALLED) symlinkSync(resolve(name), join(folder, name))
  const results: Omit<CheckResult, 'suite'>[] = []
  const context: SuiteContext = {
    bootstrap: `localhost:${NODE_PORT}`,
    prefix: '',
    match: '',
    report: result => {
      results.push(result)
      process.stdout.write(`${result.error === undefined ? 'ok  ' : 'FAIL'} ${result.check} (${result.tookMs} ms)\n`)
      if (result.error !== undefined) process.stdout.write(`${result.error}\n`)
    },
  }
  try {
    await withCommand(context, folder, ['start'], [NODE_PORT], async () => {
      await check(context, 'the kcat quick-start reads the records', kcatQuickStart)
    })
    await withCommand(context, folder, ['run', 'cluster'], CLUSTER_PORTS, async () => {})
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
  const failed = results.filter(({ error }) => error !== undefined).length
  process.stdout.write(`\n${results.length - failed} passed, ${failed} failed\n`)
  return failed === 0 ? 0 : 1
}

/** Runs an npm command, waits until all ports respond, calls `body`, and stops the command like Ctrl-C. */
async function withCommand(
  context: SuiteContext,
  folder: string,
  command: readonly string[],
  ports: readonly number[],
  body: () => Promise<void>,
): Promise<void> {
  const name = `npm ${command.join(' ')}`
  const outputPath = join(folder, 'output')
  const output = openSync(outputPath, 'w')
  // Use a new process group, because a terminal sends Ctrl-C to the whole group.
  const child = spawn('npm', command, { cwd: folder, stdio: ['ignore', output, output], detached: true })
  closeSync(output)
  const exited = new Promise<number | null>(ended => child.once('exit', code => ended(code)))
  const said = () => readFileSync(outputPath, 'utf8').slice(-4000)
  let isUp = false
  try {
    await check(context, `${name} responds on ${ports.join(', ')}`, async () => {
      await eventually(async () => {
        for (const port of ports) {
          if (await answers(port)) continue
          if (child.exitCode !== null) throw new Error(`${name} ended with ${child.exitCode}: ${said()}`)
          throw new Error(`no response on port ${port}: ${said()}`)
        }
      }, START_MS_MAX)
      isUp = true
    })
    if (isUp) await body()
    await check(context, `${name} shuts down in a controlled way after Ctrl-C`, async () => {
      signalGroup(child, 'SIGINT')
      await exited
      assert.match(said(), /stopped/)
      for (const port of ports) assert.equal(await answers(port), false)
    })
  } finally {
    signalGroup(child, 'SIGKILL')
  }
}

function signalGroup(child: ChildProcess, signal: NodeJS.Signals): void {
  try {
    process.kill(-child.pid!, signal)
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
