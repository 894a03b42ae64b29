import { mkdirSync, readdirSync, symlinkSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { runOrThrow } from '../../harness/process.js'
import { tools } from '../../install/projects.js'
import { npmPackages } from '../cache.js'
import { versions } from '../versions.js'

const NEST_VERSION = '11.1.6'
export const PACKAGES: Readonly<Record<string, string>> = {
  ...tools,
  '@nestjs/common': NEST_VERSION,
  '@nestjs/core': NEST_VERSION,
  '@nestjs/microservices': NEST_VERSION,
  '@nestjs/testing': NEST_VERSION,
  '@kafkajs/confluent-schema-registry': versions.kafkajsRegistry,
  '@kafkats/client': versions.kafkats,
  kafkajs: versions.kafkajs,
  'reflect-metadata': '0.2.2',
  rxjs: '7.8.2',
  // The examples use `await using`.
  [`node-${process.platform}-${process.arch}`]: versions.node,
}

/** Machines of CI may be slow. */
const TEST_MS_MAX = 60_000
const COMMAND_MS_MAX = 600_000

/** What a project has before it copies an example. */
const CONFIGS = {
  'package.json': JSON.stringify({ private: true, jest: { testTimeout: TEST_MS_MAX } }),
  'vitest.config.mjs': `export default { test: { testTimeout: ${TEST_MS_MAX}, hookTimeout: ${TEST_MS_MAX} } }`,
  'tsconfig.json': JSON.stringify({
    compilerOptions: {
      module: 'commonjs',
      target: 'es2022',
      strict: true,
      esModuleInterop: true,
      experimentalDecorators: true,
      emitDecoratorMetadata: true,
      types: ['jest', 'node'],
    },
  }),
}

/** The folder of a user's project. */
export interface Project {
  readonly folder: string
  /** The path of its Node.js. */
  readonly node: string
  /** The variables that its commands get in addition to those of this process. Undefined removes a variable. */
  readonly env: Readonly<Record<string, string | undefined>>
  /** Runs a command in the folder. Rejects with its output if it fails. */
  run(command: readonly string[], env?: Readonly<Record<string, string>>): Promise<void>
}

export function projectIn(folder: string, node: string): Project {
  // What npm tells this process must not reach the npm of the project.
  const npm = Object.keys(process.env).filter(name => /^npm_/i.test(name))
  const common = {
    ...Object.fromEntries(npm.map(name => [name, undefined])),
    // npx must not install what is missing.
    npm_config_yes: 'false',
    PATH: `${dirname(node)}:${process.env.PATH}`,
    KAFKAJS_NO_PARTITIONER_WARNING: '1',
  }
  return {
    folder,
    node,
    env: common,
    run: async ([program, ...args], env = {}) => {
      await runOrThrow(program!, args, { cwd: folder, env: { ...common, ...env }, timeoutMs: COMMAND_MS_MAX })
    },
  }
}

/**
 * Packs and installs the package. Returns a function that creates projects, which find their packages further up:
 *
 *   root/node_modules            test runners, kafkajs and NestJS
 *        projects/node_modules   Ottla
 *                 NAME/
 */
export async function installPackage(root: string): Promise<(name: string) => Project> {
  const modules = join(await npmPackages('manual', PACKAGES), 'node_modules')
  const node = join(modules, `node-${process.platform}-${process.arch}`, 'bin', 'node')
  symlinkSync(modules, join(root, 'node_modules'))
  await projectIn('.', node).run(['npm', 'pack', '--ignore-scripts', '--pack-destination', root])
  const tarball = join(root, readdirSync(root).find(name => name.endsWith('.tgz'))!)
  const create = (folder: string): Project => {
    mkdirSync(folder)
    for (const [name, text] of Object.entries(CONFIGS)) writeFileSync(join(folder, name), text)
    return projectIn(folder, node)
  }
  await create(join(root, 'projects')).run(['npm', 'install', '--no-audit', '--no-fund', '--prefer-offline', tarball])
  // The bytecode must be that of this Node.js, as after an installation from the git URL.
  const bundle = join(root, 'projects/node_modules/ottla/dist/bundle')
  await projectIn('.', node).run(['node', 'dist/src/cli/make-code-cache.js', bundle])
  return name => create(join(root, 'projects', name))
}
