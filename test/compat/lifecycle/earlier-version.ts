import { renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { buildCommit } from '../../bench/against/build.js'
import { commandOf } from '../../bench/brokers.js'
import { run } from '../../harness/process.js'
import { toGitCommit } from '../../releases/commits.js'
import { projectDirectory } from '../broker.js'
import { installed } from '../cache.js'

/** Builds a commit of this repository into the cache, and returns its command. */
export async function installCommit(revision: string): Promise<string> {
  const found = await run('git', ['rev-parse', '--verify', toGitCommit(revision)], { cwd: projectDirectory })
  if (found.code !== 0) {
    throw new Error(`this clone does not have ${revision}: run "git fetch --unshallow", or use --no-upgrade`)
  }
  const commit = found.stdout.trim()
  const folder = await installed('ottla', commit, async directory => {
    const { name } = await buildCommit(commit, directory, { sharesPackages: false })
    rmSync(join(directory, `${name}.tar`))
    renameSync(join(directory, name), join(directory, 'built'))
  })
  return commandOf(join(folder, 'built'))
}
