/** Takes earlier versions from Git and builds them, for all suites and benchmarks. */
import { copyFileSync, existsSync, mkdirSync, readFileSync } from 'node:fs'
import { basename, delimiter, dirname, join, resolve } from 'node:path'
import { commandOf } from '../bench/brokers.js'
import { projectDirectory } from '../compat/broker.js'
import { installed } from '../compat/cache.js'
import { run, runOrThrow } from '../harness/process.js'
import { RELEASE_COMMITS } from './commits.js'

/** A built version of Ottla. */
export interface Version {
  readonly name: string
  readonly folder: string
  /** The script that Node.js runs. */
  readonly main: string
}

/** `source` is a folder in which Ottla is already built, or else a release or a revision of Git. */
export async function findOrBuild(source: string): Promise<Version> {
  if (!existsSync(join(source, 'package.json'))) return buildRevision(source)
  const main = commandOf(source)
  if (!existsSync(main)) throw new Error(`${source} is not built: ${main} is missing`)
  return { name: basename(resolve(source)), folder: resolve(source), main }
}

/** Builds a release or a revision of Git into the cache, unless it is there. */
export async function buildRevision(revision: string): Promise<Version> {
  const commit = await findCommit(revision)
  // A build has a code cache for one version of Node.js. With any other, a start takes twice as long.
  const folder = await installed('ottla', [commit, process.version], async directory => {
    await unpackRevision(commit, directory)
    // Make hard links. The compiler cannot name the types of packages behind a symbolic link.
    await runOrThrow('cp', ['-al', await installPackagesOf(directory), directory])
    // Versions with build.mjs can build the program alone, without tests and type checks.
    await npm(directory, 'run', existsSync(join(directory, 'build.mjs')) ? 'bundle' : 'build')
  })
  return { name: commit.slice(0, 9), folder, main: commandOf(folder) }
}

/** Writes the files of a release or a revision into `folder`: all of them, or those within its folder `path`. */
export async function unpackRevision(revision: string, folder: string, path = ''): Promise<void> {
  mkdirSync(folder, { recursive: true })
  const script = 'set -o pipefail; git archive "$0" | tar -x -C "$1"'
  await runOrThrow('bash', ['-c', script, `${await findCommit(revision)}:${path}`, folder], { cwd: projectDirectory })
}

async function findCommit(revision: string): Promise<string> {
  const name = `${RELEASE_COMMITS[revision] ?? revision}^{commit}`
  const found = await run('git', ['rev-parse', '--verify', name], { cwd: projectDirectory })
  if (found.code !== 0) throw new Error(`this clone does not have ${revision}: run "git fetch --unshallow"`)
  return found.stdout.trim()
}

/** Returns the `node_modules` for a checkout. All commits with the same lock file share it. */
async function installPackagesOf(checkout: string): Promise<string> {
  const lock = readFileSync(join(checkout, 'package-lock.json'), 'utf8')
  const folder = await installed('ottla-packages', lock, async directory => {
    for (const file of ['package.json', 'package-lock.json']) copyFileSync(join(checkout, file), join(directory, file))
    await npm(directory, 'ci', '--ignore-scripts', '--prefer-offline', '--no-audit', '--no-fund')
  })
  return join(folder, 'node_modules')
}

/** Runs npm with the Node.js of this process. It must not block: other checks may be running brokers. */
async function npm(cwd: string, ...args: string[]): Promise<void> {
  const env = { PATH: dirname(process.execPath) + delimiter + process.env.PATH }
  await runOrThrow('npm', args, { cwd, env, timeoutMs: 900_000 })
}
