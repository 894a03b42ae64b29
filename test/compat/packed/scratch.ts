/** Creates temporary projects that have the packed package, without running npm for each. */
import { cpSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { type SuiteContext, temporaryFolder } from '../../harness/checks.js'
import { npmPackages } from '../cache.js'
import { versions } from '../versions.js'
import { type Project, projectIn } from './project.js'
import { installedPackage } from './tarball.js'

const NEST_VERSION = '11.1.6'
/** The test runners, compilers and clients that the manual and the examples use. */
export const LIBRARIES: Readonly<Record<string, string>> = {
  '@jest/globals': '30.5.2',
  '@kafkajs/confluent-schema-registry': versions.kafkajsRegistry,
  '@kafkats/client': versions.kafkats,
  '@nestjs/common': NEST_VERSION,
  '@nestjs/core': NEST_VERSION,
  '@nestjs/microservices': NEST_VERSION,
  '@nestjs/testing': NEST_VERSION,
  '@types/jest': '30.0.0',
  '@types/node': '26.6.13',
  jest: '30.5.2',
  kafkajs: versions.kafkajs,
  mocha: '12.0.3',
  'reflect-metadata': '0.2.2',
  rxjs: '7.8.2',
  'ts-jest': '29.4.15',
  typescript: '5.9.3',
  vitest: '5.1.2',
}

/** The timeout for test runners. Machines of CI may be slow. */
export const TEST_MS_MAX = 60_000

interface ScratchOptions {
  /** npm packages with their versions. Default: LIBRARIES. */
  readonly libraries?: Readonly<Record<string, string>>
  /** A folder whose files are copied into the project. */
  readonly template?: string | undefined
  /** Options of `npm install` for a runtime of another system, such as `--os=win32`. */
  readonly npmOptions?: readonly string[]
  readonly node?: string
}

/** Creates a project without any files. Its folder name contains a space, as users' folders often do. */
export function emptyProject(context: SuiteContext, node?: string): Project {
  return projectIn(join(temporaryFolder(context, 'project'), 'a project'), node)
}

/**
 * Creates a project that finds its libraries further up. Packages of the project itself come first.
 *
 *   node_modules             a link to the cached libraries
 *   a project/node_modules   a copy of what npm has installed for the tarball
 */
export async function scratchProject(context: SuiteContext, options: ScratchOptions = {}): Promise<Project> {
  const { libraries = LIBRARIES, template, npmOptions = [], node } = options
  const project = emptyProject(context, node)
  const modules = join(await npmPackages('libraries', libraries), 'node_modules')
  // On Windows, only a junction can be created without special rights.
  symlinkSync(modules, join(project.folder, '../node_modules'), 'junction')
  cpSync(await installedPackage(npmOptions), project.folder, { recursive: true, verbatimSymlinks: true })
  if (template !== undefined) cpSync(template, project.folder, { recursive: true })
  return project
}
