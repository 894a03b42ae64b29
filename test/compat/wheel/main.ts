import assert from 'node:assert/strict'
import { cpSync, mkdirSync, readFileSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { temporaryFolder } from '../../harness/checks.js'
import { MATCH } from '../../harness/flags.js'
import { cacheDirectory } from '../../harness/folders.js'
import { freePort } from '../../harness/ports.js'
import { runOrThrow } from '../../harness/process.js'
import { defineSuite } from '../../harness/suite.js'
import { codeBlocks } from '../../support/markdown.js'
import { runChecks } from '../packed/checks.js'
import { type Project, projectIn } from '../packed/project.js'
import { buildWheel, downloadedWheels, OLD_PYTEST, pipInstall, toolsPython } from '../packed/wheel.js'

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
    const inVenv = (name: string, ...args: string[]) => pipInstall(projectIn(join(root, name)), args)
    const checks = {
      'with Node.js on the PATH': async () => testWithNode(await inVenv('plain', wheel, ...CLIENT, 'pytest-xdist')),
      'with the extra and an empty PATH': async () => testWithExtra(await inVenv('extra', `${wheel}[node]`, ...CLIENT)),
      'with an old pytest': async () => testWithOldPytest(await inVenv('old', wheel, ...OLD_PYTEST, 'confluent-kafka')),
      ruff: async () => {
        await runOrThrow(tools, ['-m', 'ruff', 'check', '--no-cache'])
        await runOrThrow(tools, ['-m', 'ruff', 'format', '--no-cache', '--diff', 'python', 'examples'])
      },
      mypy: async () => {
        const flags = ['--strict', '--cache-dir', join(cacheDirectory, 'mypy')]
        await runOrThrow(tools, ['-m', 'mypy', ...flags, 'python/ottla', 'python/build_wheel.py'])
      },
    }
    await runChecks(context, checks, JOBS)
  },
})

/** Runs the package's tests, and then a project that still has the conftest.py of version 0.13. */
async function testWithNode(project: Project): Promise<string> {
  const path = (name: string) => join(project.folder, name)
  cpSync('python/tests', path('tests'), { recursive: true })
  const summary = await pytest(project, ['-W', 'error', '-n', '2', 'tests'], await deadProxy())

  cpSync('test/compat/controls/old-pytest', path('old'), { recursive: true })
  mkdirSync(path('old/node_modules/.bin'), { recursive: true })
  symlinkSync(path('.venv/bin/ottla'), path('old/node_modules/.bin/ottla'))
  // Check that the project's own `ottla` fixture overrides the plugin's fixture of the same name.
  project.write({ 'old/test_own.py': 'def test_own(ottla):\n    assert not hasattr(ottla, "records")\n' })
  // Keep npm offline, so that npx runs the linked `ottla` command and never downloads a package.
  assert.match(await pytest(project, [], { npm_config_offline: 'true' }, path('old')), /^4 passed/)
  return summary
}

function testWithOldPytest(project: Project): Promise<string> {
  cpSync('python/tests', join(project.folder, 'tests'), { recursive: true })
  // This pytest rewrites assertions with classes that Python 3.12 has deprecated.
  return pytest(project, ['--assert=plain', 'tests/test_plugin.py', 'tests/test_markers.py'], {})
}

/** Runs the tests of the guide, in a project without a conftest.py. */
async function testWithExtra(project: Project): Promise<string> {
  for (const { fileName, code } of codeBlocks(readFileSync('docs/testing/python.md', 'utf8'))) {
    if (fileName?.startsWith('test_')) project.write({ [fileName]: code })
  }
  const env = { PATH: '', ...(await deadProxy()) }
  await project.run(['.venv/bin/ottla', '--version'], { env })
  return pytest(project, ['-W', 'error'], env)
}

/** Returns the last line of pytest's output. Throws unless tests ran and all passed. */
async function pytest({ folder, run }: Project, args: string[], env: Project['env'], cwd = folder): Promise<string> {
  const command = [
    join(folder, '.venv/bin/python'),
    '-m',
    'pytest',
    '-q',
    '--tb=short',
    '--basetemp',
    `${cwd}/temporary`,
  ]
  // Let Python cache bytecode: the new environment has none yet, and each process would compile everything again.
  const output = await run([...command, ...args], { cwd, env: { PYTHONDONTWRITEBYTECODE: undefined, ...env } })
  return output.trim().split('\n').at(-1)!
}

/** Returns environment variables that send all HTTP requests to a proxy at a closed port. */
async function deadProxy(): Promise<Project['env']> {
  const proxy = `http://127.0.0.1:${await freePort()}`
  return { HTTP_PROXY: proxy, http_proxy: proxy, NO_PROXY: undefined, no_proxy: undefined }
}
