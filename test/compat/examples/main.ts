/**
 * npm run compat -- examples [NAME]... [--install]: copies each project of examples/ and follows its README. Cached
 * packages of the same versions replace the README's install commands, unless --install is given.
 */
import assert from 'node:assert/strict'
import { cpSync, existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { runSteps } from '../../install/steps.js'
import { newNode, pythonPackages } from '../cache.js'
import { installPackage, PACKAGES, projectIn } from '../manual/project.js'
import { followPage } from '../tutorials/follow.js'
import { followWithoutDocker } from './compose.js'

const INSTALL_BLOCK = /^```sh\n.*?^```$/ms

/** Returns the exit status. */
export async function examplesMain(args: readonly string[]): Promise<number> {
  const options = { install: { type: 'boolean', default: false } } as const
  const { values, positionals } = parseArgs({ args: [...args], options, allowPositionals: true })
  const names = positionals.length > 0 ? positionals : readdirSync('examples').filter(name => name !== 'README.md')
  const node = await newNode()
  const root = mkdtempSync(join(tmpdir(), 'ottla-examples-'))
  const runExample = async (name: string): Promise<void> => {
    const project = projectIn(join(root, 'projects', name), node)
    cpSync(join('examples', name), project.folder, { recursive: true })
    const page = readFileSync(join(project.folder, 'README.md'), 'utf8')
    if (name === 'compose') return followWithoutDocker(page.replace(INSTALL_BLOCK, ''), project)
    if (values.install) return followPage(page, project)
    await useCachedPackages(project.folder)
    await followPage(page.replace(INSTALL_BLOCK, ''), project)
  }
  try {
    if (!values.install) await installPackage(root)
    const steps = names.map(name => ({ name: `examples/${name}`, run: () => runExample(name) }))
    const failed = await runSteps(steps, 1)
    process.stdout.write(`\n${steps.length - failed} passed, ${failed} failed\n`)
    return failed === 0 ? 0 : 1
  } finally {
    rmSync(root, { recursive: true, force: true, maxRetries: 5 })
  }
}

/** Checks that the cached npm packages are those that an example asks for, and links its Python packages. */
async function useCachedPackages(folder: string): Promise<void> {
  const { dependencies, devDependencies } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'))
  for (const [name, version] of Object.entries({ ...dependencies, ...devDependencies })) {
    assert.equal(version, PACKAGES[name], `the example needs ${name} ${version}, but the cache has ${PACKAGES[name]}`)
  }
  const requirements = join(folder, 'requirements.txt')
  if (!existsSync(requirements)) return
  const lines = readFileSync(requirements, 'utf8').trim().split('\n')
  const python = await pythonPackages('pytest', Object.fromEntries(lines.map(line => line.split('=='))))
  symlinkSync(join(python, '../..'), join(folder, '.venv'))
}
