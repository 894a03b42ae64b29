/** Packs the package and installs it with npm. Both results are cached until a packed file changes. */
import { createHash } from 'node:crypto'
import { readdirSync, readFileSync, rmSync, statSync, utimesSync } from 'node:fs'
import { join } from 'node:path'
import { cacheDirectory } from '../../harness/folders.js'
import { installed } from '../cache.js'
import { type Project, projectIn } from './project.js'

const UNUSED_MS_MAX = 24 * 3_600_000

let packedHash: string | undefined

/** Packs the checkout, and returns the tarball as an argument for `npm install`. */
export async function packedPackage(): Promise<string> {
  const pack = (folder: string) => npm(projectIn('.'), ['pack', '--ignore-scripts', '--pack-destination', folder])
  const folder = await cached('tarball', [], pack)
  // Include the package name, or npm would unpack the tarball an extra time to read it.
  return `ottla@file:${join(folder, readdirSync(folder)[0]!)}`
}

/** Returns the folder of a project that has installed only the tarball. */
export async function installedPackage(npmOptions: readonly string[]): Promise<string> {
  const args = [...npmOptions, await packedPackage()]
  return cached('tarball-project', npmOptions, folder => installInto(projectIn(folder), args))
}

/** Gives a project a package.json, and runs `npm install` there. */
export async function installInto(project: Project, args: readonly string[], manifest: object = {}): Promise<void> {
  project.write({ 'package.json': { private: true, ...manifest } })
  await npm(project, ['install', '--no-audit', '--no-fund', '--prefer-offline', '--loglevel=error', ...args])
}

async function npm({ run }: Project, args: readonly string[]): Promise<void> {
  // On Windows, `npm` is a batch file that only a shell can start. `npm run` names the script behind it.
  const script = process.platform === 'win32' ? process.env.npm_execpath : undefined
  const command = script === undefined ? ['npm'] : [process.execPath, script]
  await run([...command, ...args], { env: { NODE_EXTRA_CA_CERTS: process.env.NODE_EXTRA_CA_CERTS } })
}

/** Like `installed`, for the current state of the packed files. Removes the folders that nobody has used for a day. */
async function cached(name: string, spec: unknown, fill: (folder: string) => Promise<void>): Promise<string> {
  packedHash ??= hashPackedFiles()
  const folder = await installed(name, [packedHash, spec], fill)
  utimesSync(folder, new Date(), new Date())
  for (const name of readdirSync(cacheDirectory).filter(name => name.startsWith('tarball-'))) {
    const other = join(cacheDirectory, name)
    const usedAt = statSync(other, { throwIfNoEntry: false })?.mtimeMs ?? 0
    if (Date.now() - usedAt > UNUSED_MS_MAX) rmSync(other, { recursive: true, force: true })
  }
  return folder
}

/** Hashes everything that npm may pack: the `files` of package.json, and the files in the top folder. */
function hashPackedFiles(): string {
  const hash = createHash('sha256')
  const add = (path: string): void => {
    const stats = statSync(path)
    if (stats.isDirectory()) for (const name of readdirSync(path)) add(join(path, name))
    else hash.update(`${path} ${stats.mode} ${stats.size}\n`).update(readFileSync(path))
  }
  const topFiles = readdirSync('.', { withFileTypes: true }).flatMap(entry => (entry.isFile() ? entry.name : []))
  for (const path of [...topFiles, ...JSON.parse(readFileSync('package.json', 'utf8')).files]) add(path)
  return hash.digest('hex')
}
