import assert from 'node:assert/strict'
import { cpSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { delimiter, dirname, join } from 'node:path'
import { check, inParallel, temporaryFolder } from '../../harness/checks.js'
import { MATCH } from '../../harness/flags.js'
import { cacheDirectory } from '../../harness/folders.js'
import { freePort } from '../../harness/ports.js'
import { type RunOptions, runOrThrow } from '../../harness/process.js'
import { defineSuite } from '../../harness/suite.js'
import { OFFLINE } from '../../install/package.js'
import { buildWheel, createEnvironment, downloadedWheels, OLD_PYTEST, toolsPython } from './environment.js'

const JOBS = 2
const CLIENT = ['pytest', 'confluent-kafka']

export const suite = defineSuite({
  about: 'Lints all Python files, builds the wheel, and tests it in empty virtual environments.',
  flags: { match: MATCH },
  install: downloadedWheels,
  async run(context) {
    const root = temporaryFolder(context, 'wheel')
    const wheel = await buildWheel(root)
    const tools = await toolsPython()
    const checks = {
      'with Node.js on the PATH': () => testWithNode(wheel, join(root, 'plain')),
      'with the extra and an empty PATH': () => testWithExtra(wheel, join(root, 'extra')),
      'with an old pytest': () => testWithOldPytest(wheel, join(root, 'old-pytest')),
      ruff: async () => {
        await runOrThrow(tools, ['-m', 'ruff', 'check', '--no-cache'])
        await runOrThrow(tools, ['-m', 'ruff', 'format', '--no-cache', '--diff', 'python', 'examples'])
      },
      mypy: async () => {
        const flags = ['--strict', '--cache-dir', join(cacheDirectory, 'mypy')]
        await runOrThrow(tools, ['-m', 'mypy', ...flags, 'python/ottla', 'python/build_wheel.py'])
      },
    }
    await inParallel(Object.entries(checks), JOBS, ([name, body]) => check(context, name, body))
  },
})

/** Runs the package's tests, and then a project that still has the conftest.py of version 0.13. */
async function testWithNode(wheel: string, folder: string): Promise<string> {
  const python = await createEnvironment(join(folder, '.venv'), [wheel, ...CLIENT, 'pytest-xdist'])
  const PATH = dirname(process.execPath) + delimiter + process.env.PATH
  cpSync('python/tests', join(folder, 'tests'), { recursive: true })
  const summary = await pytest(python, ['-W', 'error', '-n', '2', 'tests'], {
    cwd: folder,
    env: { PATH, ...(await deadProxy()) },
  })

  const project = join(folder, 'old')
  cpSync('test/compat/controls/old-pytest', project, { recursive: true })
  mkdirSync(join(project, 'node_modules', '.bin'), { recursive: true })
  symlinkSync(join(dirname(python), 'ottla'), join(project, 'node_modules', '.bin', 'ottla'))
  // Check that the project's own `ottla` fixture overrides the plugin's fixture of the same name.
  writeFileSync(join(project, 'test_own.py'), 'def test_own(ottla):\n    assert not hasattr(ottla, "records")\n')
  // Keep npm offline, so that npx runs the linked `ottla` command and never downloads a package.
  assert.match(await pytest(python, [], { cwd: project, env: { PATH, npm_config_offline: 'true' } }), /^4 passed/)
  return summary
}

async function testWithOldPytest(wheel: string, folder: string): Promise<string> {
  const python = await createEnvironment(join(folder, '.venv'), [wheel, ...OLD_PYTEST, 'confluent-kafka'])
  cpSync('python/tests', join(folder, 'tests'), { recursive: true })
  const PATH = dirname(process.execPath) + delimiter + process.env.PATH
  // This pytest rewrites assertions with classes that Python 3.12 has deprecated.
  const args = ['--assert=plain', 'tests/test_plugin.py', 'tests/test_markers.py']
  return pytest(python, args, { cwd: folder, env: { PATH } })
}

/** Runs the tests of the guide, in a project without a conftest.py. */
async function testWithExtra(wheel: string, folder: string): Promise<string> {
  const python = await createEnvironment(join(folder, '.venv'), [`${wheel}[node]`, ...CLIENT])
  const guide = readFileSync('docs/testing/python.md', 'utf8')
  for (const [, text, name] of guide.matchAll(/^```python\n(# (test_\w+\.py)\n.*?)^```$/gms)) {
    writeFileSync(join(folder, name!), text!)
  }
  const options = { cwd: folder, env: { PATH: '', ...(await deadProxy()) } }
  await runOrThrow(join(dirname(python), 'ottla'), ['--version'], options)
  return pytest(python, ['-W', 'error'], options)
}

/** Returns the last line of pytest's output. Throws unless tests ran and all passed. */
async function pytest(python: string, args: readonly string[], { cwd, env }: RunOptions): Promise<string> {
  // Let Python cache bytecode: the new environment has none yet, and each process would compile everything again.
  const variables = { ...OFFLINE, PYTHONDONTWRITEBYTECODE: undefined, ...env }
  const all = ['-m', 'pytest', '-q', '--tb=short', '--basetemp', join(cwd!, 'temporary'), ...args]
  const { stdout } = await runOrThrow(python, all, { cwd: cwd!, env: variables, timeoutMs: 300_000 })
  return stdout.trim().split('\n').at(-1)!
}

/** Returns environment variables that send all HTTP requests to a proxy at a closed port. */
async function deadProxy(): Promise<RunOptions['env']> {
  const proxy = `http://127.0.0.1:${await freePort()}`
  return { HTTP_PROXY: proxy, http_proxy: proxy, NO_PROXY: undefined, no_proxy: undefined }
}
