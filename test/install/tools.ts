/** Tries the package with test runners and compilers. Each check has a project with the files of projects/. */
import { copyFileSync } from 'node:fs'
import { join } from 'node:path'
import { nodeOfVersion } from '../compat/cache.js'
import type { Checks } from '../compat/packed/checks.js'
import type { Project } from '../compat/packed/project.js'
import { scratchProject, TEST_MS_MAX } from '../compat/packed/scratch.js'
import { versions } from '../compat/versions.js'
import type { SuiteContext } from '../harness/checks.js'

export const TEMPLATE = 'test/install/projects'
const STRICT = { strict: true, skipLibCheck: false, target: 'es2022', lib: ['es2022'] }
const TS_JEST = { tsconfig: { ...STRICT, module: 'commonjs', moduleResolution: 'node', esModuleInterop: true } }

type Use = (project: Project) => Promise<unknown>

/** The folder above a project has the tools. */
const bin = (name: 'jest' | 'mocha' | 'tsc' | 'vitest') => `../node_modules/.bin/${name}`

export function toolChecks(context: SuiteContext): Checks {
  const on = (version: string) => (use: Use) => async () => {
    await use(await scratchProject(context, { template: TEMPLATE, node: await nodeOfVersion(version) }))
  }
  const [onOldest, onLatest] = [on(versions.oldestNode), on(versions.node)]
  return {
    'TypeScript, moduleResolution node': onOldest(typescript('node', 'commonjs', 'ts')),
    'TypeScript, moduleResolution node16': onOldest(typescript('node16', 'node16', 'ts')),
    'TypeScript, moduleResolution nodenext': onOldest(typescript('nodenext', 'nodenext', 'mts')),
    'TypeScript, moduleResolution bundler': onOldest(typescript('bundler', 'esnext', 'mts')),
    'Jest, CommonJS': onLatest(jest('cjs', {})),
    'Jest, ES modules': onLatest(jest('mjs', { transform: {} }, '--experimental-vm-modules')),
    'Jest, ts-jest': onLatest(jest('ts', { transform: { '\\.ts$': ['ts-jest', TS_JEST] } })),
    'Vitest, forks': onLatest(vitest('forks')),
    'Vitest, threads': onLatest(vitest('threads')),
    'Vitest, vmThreads': onLatest(vitest('vmThreads')),
    Mocha: onOldest(({ run }) => run([bin('mocha'), `--timeout=${TEST_MS_MAX}`, 'mocha/*.spec.cjs'])),
    'node:test': onOldest(({ run }) =>
      run(['node', '--test', 'node-test/broker.spec.mjs', 'node-test/forgotten.spec.mjs']),
    ),
  }
}

function vitest(pool: string): Use {
  return ({ folder, run }) => {
    // Four files, so that several workers start brokers at once.
    for (const copy of [1, 2, 3])
      copyFileSync(`${TEMPLATE}/vitest/broker.spec.mjs`, `${folder}/vitest/${copy}.spec.mjs`)
    return run([
      bin('vitest'),
      'run',
      '--dir=vitest',
      `--pool=${pool}`,
      '--maxWorkers=4',
      `--testTimeout=${TEST_MS_MAX}`,
    ])
  }
}

function jest(extension: string, config: object, ...nodeOptions: string[]): Use {
  const all = { ...config, testMatch: [`**/jest/*.spec.${extension}`], testTimeout: TEST_MS_MAX }
  return ({ run }) => run(['node', ...nodeOptions, bin('jest'), '--config', JSON.stringify(all)])
}

/** Compiles typescript/program.* without leniency, and runs it; compiles another program without the types of Node.js. */
function typescript(moduleResolution: string, module: string, extension: 'ts' | 'mts'): Use {
  return async ({ folder, run, write }) => {
    const compile = (name: string, options: object) => {
      copyFileSync(join(TEMPLATE, 'typescript', `${name}.ts`), join(folder, `${name}.${extension}`))
      const compilerOptions = { ...STRICT, module, moduleResolution, ...options }
      write({ 'tsconfig.json': { compilerOptions, files: [`${name}.${extension}`] } })
      return run([bin('tsc')])
    }
    await compile('program', { types: ['node'] })
    await run(['node', `program.${extension.replace('ts', 'js')}`])
    await compile('without-node', { types: [], noEmit: true })
  }
}
