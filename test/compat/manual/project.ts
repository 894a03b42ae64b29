import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { installInto, type Project, packedPackage, projectIn } from '../../install/package.js'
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
  // This package has the headers with which Confluent's client is compiled.
  [`node-${process.platform}-${process.arch}`]: versions.node,
}

/** Machines of CI may be slow. */
const TEST_MS_MAX = 60_000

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
  const configure = (folder: string): Project => {
    mkdirSync(folder, { recursive: true })
    for (const [name, text] of Object.entries(CONFIGS)) writeFileSync(join(folder, name), text)
    return projectIn(folder, node)
  }
  await installInto(configure(join(root, 'projects')), [await packedPackage()], JSON.parse(CONFIGS['package.json']))
  // The bytecode must be that of this Node.js, as after an installation from the git URL.
  const bundle = join(root, 'projects/node_modules/ottla/dist/bundle')
  await projectIn('.', node).run(['node', 'dist/src/cli/make-code-cache.js', bundle])
  return name => configure(join(root, 'projects', name))
}
