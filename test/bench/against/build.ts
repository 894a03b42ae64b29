import { execFileSync } from 'node:child_process'
import { existsSync, mkdirSync, readFileSync, symlinkSync } from 'node:fs'
import { basename, join, resolve } from 'node:path'
import { runOrThrow } from '../../harness/process.js'
import { toGitCommit } from '../../releases/commits.js'
import { commandOf, type Kind, ottla, ottlaOf } from '../brokers.js'

const MAKE_CACHE = 'dist/src/cli/make-code-cache.js'

/** A version of Ottla that can be started. */
export interface Version {
  readonly name: string
  /** The script that Node.js runs. */
  readonly main: string
}

/** `source` is a folder in which Ottla is already built, or else a commit. */
export async function findOrBuild(source: string, folder: string): Promise<Version> {
  if (!existsSync(join(source, 'package.json'))) {
    const version = await buildCommit(source, folder)
    // npm may have run another Node.js than the benchmarks do. Without its code cache, a start takes twice as long.
    const cwd = join(folder, version.name)
    if (existsSync(join(cwd, MAKE_CACHE))) await runOrThrow(process.execPath, [MAKE_CACHE, 'dist/bundle'], { cwd })
    return version
  }
  const main = commandOf(source)
  if (!existsSync(main)) throw new Error(`${source} is not built: ${main} is missing`)
  return { name: basename(resolve(source)), main }
}

/** Returns the brokers that the flag `--beside` adds to a comparison. */
export async function kindsBeside(source: string | undefined, folder: string): Promise<Kind[]> {
  return source === undefined ? [] : [ottlaOf('Earlier', (await findOrBuild(source, folder)).main, ottla.port + 50)]
}

/**
 * Takes the files of a commit from Git, installs their packages and builds them. With `sharesPackages`, the build may
 * link to the packages of the working directory, so it must not outlive that.
 */
export async function buildCommit(revision: string, folder: string, { sharesPackages = true } = {}): Promise<Version> {
  const git = (...args: string[]) => execFileSync('git', args, { encoding: 'utf8' }).trim()
  const commit = git('rev-parse', '--short', '--verify', toGitCommit(revision))
  const directory = join(folder, commit)
  mkdirSync(directory)
  const archive = join(folder, `${commit}.tar`)
  git('archive', '--output', archive, commit)
  execFileSync('tar', ['-xf', archive, '-C', directory])
  console.error(`building ${git('log', '-1', '--format=%h %s', commit)}`)
  // This must not block: other checks of the same process may be running brokers.
  const npm = (...args: string[]) => runOrThrow('npm', args, { cwd: directory, timeoutMs: 900_000 })
  if (sharesPackages && hasSamePackages(directory))
    symlinkSync(resolve('node_modules'), join(directory, 'node_modules'))
  else await npm('ci', '--ignore-scripts', '--prefer-offline', '--no-audit', '--no-fund')
  // Versions with build.mjs can build the program alone, without tests and type checks.
  await npm('run', existsSync(join(directory, 'build.mjs')) ? 'bundle' : 'build')
  return { name: commit, main: commandOf(directory) }
}

function hasSamePackages(directory: string): boolean {
  const file = 'package-lock.json'
  return existsSync('node_modules') && readFileSync(file, 'utf8') === readFileSync(join(directory, file), 'utf8')
}
