import assert from 'node:assert/strict'
import { copyFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { describeEnd, run, runOrThrow } from '../../harness/process.js'
import { npmPackages } from '../cache.js'
import { bunProgram } from './bun.js'
import type { ProjectCheck, Runtime } from './runtime.js'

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
  install: async () => {
    const tools = {
      BUNDLERS: await npmPackages('bundlers', PACKAGES),
      BUN: await bunProgram(),
    }
    const node = process.execPath
    return { checks: BUNDLES.map(name => bundleCheck(name, node, tools)) }
  },
}

/** A bundle works where the package is installed. Anywhere else it works too, or says what to do. */
function bundleCheck(name: string, node: string, tools: Readonly<Record<string, string>>): ProjectCheck {
  return {
    name,
    run: async options => {
      const words = name.split(' ')
      const file = `${words.join('-').replace('.', '-')}.${words[2] === 'esm' ? 'mjs' : 'cjs'}`
      const bundle = join(options.cwd, 'out', file)
      await runOrThrow(node, ['bundlers/bundle.cjs', bundle, ...words], { ...options, env: tools })
      const installed = await runOrThrow(process.execPath, [bundle], options)
      assert.equal(installed.stdout, 'ink 200\n', describeEnd(installed))
      if (words.includes('external')) return

      const outside = dirname(options.cwd)
      copyFileSync(bundle, join(outside, file))
      const alone = await run(process.execPath, [file], { ...options, cwd: outside })
      // webpack and Bun write the path of the package into the bundle, where it is still found on this machine.
      if (alone.code === 0) assert.equal(alone.stdout, 'ink 200\n', describeEnd(alone))
      else assert.match(alone.stderr, /^Error: ottla cannot find its files.*--external:ottla/m, describeEnd(alone))
    },
  }
}
