import assert from 'node:assert/strict'
import { copyFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { describeEnd } from '../../harness/process.js'
import { npmPackages } from '../cache.js'
import type { Project } from '../packed/project.js'
import { bunProgram } from './bun.js'
import { type Runtime, scenarioProject } from './runtime.js'

const PACKAGES = { esbuild: '0.28.2', webpack: '5.114.3', vite: '8.4.6' }

/** The arguments of bundlers/bundle.cjs: the bundler, the program, the format of the output, and what is external. */
const BUNDLES = [
  'esbuild import.mjs esm',
  'esbuild import.mjs cjs',
  'esbuild require.cjs esm',
  'esbuild require.cjs cjs',
  'esbuild import.mjs cjs external',
  'webpack import.mjs cjs',
  'webpack require.cjs cjs',
  'webpack import.mjs cjs external',
  'vite import.mjs esm',
  'vite import.mjs cjs',
  'bun import.mjs esm',
  'bun require.cjs cjs',
]

/** Bundled programs on Node.js. A bundler is no runtime, so it has checks but does not run the scenarios. */
export const bundlers: Runtime = {
  about: 'programs that esbuild, webpack, Vite and Bun have bundled',
  async checks(context) {
    const tools = { BUNDLERS: await npmPackages('bundlers', PACKAGES), BUN: await bunProgram() }
    const project = await scenarioProject(context)
    return Object.fromEntries(BUNDLES.map(name => [name, () => checkBundle(project, name.split(' '), tools)]))
  },
}

/** A bundle works where the package is installed. Anywhere else it works too, or says what to do. */
async function checkBundle({ folder, run, attempt }: Project, words: string[], tools: Project['env']): Promise<void> {
  const file = `${words.join('-').replace('.', '-')}.${words[2] === 'esm' ? 'mjs' : 'cjs'}`
  const bundle = join(folder, 'out', file)
  await run(['node', 'bundlers/bundle.cjs', bundle, ...words], { env: tools })
  assert.equal(await run(['node', bundle]), 'ink 200\n')
  if (words.includes('external')) return

  const outside = dirname(folder)
  copyFileSync(bundle, join(outside, file))
  const alone = await attempt(['node', file], { cwd: outside })
  // webpack and Bun write the path of the package into the bundle, where it is still found on this machine.
  if (alone.code === 0) assert.equal(alone.stdout, 'ink 200\n', describeEnd(alone))
  else assert.match(alone.stderr, /^Error: ottla cannot find its files.*--external:ottla/m, describeEnd(alone))
}
