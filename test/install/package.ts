/** Packs the package, and installs it into projects. */
import { createHash } from 'node:crypto'
import { mkdirSync, readdirSync, readFileSync, rmSync, statSync, utimesSync, writeFileSync } from 'node:fs'
import { delimiter, dirname, join } from 'node:path'
import { installed } from '../compat/cache.js'
import { cacheDirectory } from '../harness/folders.js'
import { runOrThrow } from '../harness/process.js'

const COMMAND_MS_MAX = 600_000
const UNUSED_TARBALL_MS_MAX = 24 * 3_600_000

/** The environment for commands that contact no registry. Without extra certificates, Node.js starts 0.1 s faster. */
export const OFFLINE = { NODE_EXTRA_CA_CERTS: undefined }

/** Variables in addition to those of this process. Undefined removes a variable. */
type Variables = Readonly<Record<string, string | undefined>>

/** The folder of a user's project. */
export interface Project {
  readonly folder: string
  /** The path of its Node.js. */
  readonly node: string
  /** The environment variables for the project's commands. */
  readonly env: Variables
  /** Runs a command that needs no registry. Rejects with its output if it fails. */
  run(command: readonly string[], env?: Variables): Promise<void>
}

export function projectIn(folder: string, node = process.execPath): Project {
  // What npm tells this process must not reach the npm of the project.
  const inherited = Object.keys(process.env).filter(name => /^npm_/i.test(name))
  const common = {
    ...Object.fromEntries(inherited.map(name => [name, undefined])),
    // npx must not install what is missing.
    npm_config_yes: 'false',
    // Look up the name of the PATH variable, because Windows spells it `Path`.
    [Object.keys(process.env).find(name => /^path$/i.test(name))!]: dirname(node) + delimiter + process.env.PATH,
    KAFKAJS_NO_PARTITIONER_WARNING: '1',
  }
  const run: Project['run'] = async ([program, ...args], env) => {
    await runOrThrow(program!, args, { cwd: folder, env: { ...common, ...OFFLINE, ...env }, timeoutMs: COMMAND_MS_MAX })
  }
  return { folder, node, env: common, run }
}

function npm({ run }: Project, args: readonly string[]): Promise<void> {
  // On Windows, `npm` is a batch file that only a shell can start. `npm run` names the script behind it.
  const script = process.platform === 'win32' ? process.env.npm_execpath : undefined
  const command = script === undefined ? ['npm'] : [process.execPath, script]
  return run([...command, ...args], { NODE_EXTRA_CA_CERTS: process.env.NODE_EXTRA_CA_CERTS })
}

/** Creates the folder of a project, and runs `npm install` there. */
export async function installInto(project: Project, args: readonly string[], manifest: object = {}): Promise<void> {
  mkdirSync(project.folder, { recursive: true })
  writeFileSync(join(project.folder, 'package.json'), JSON.stringify({ private: true, ...manifest }))
  await npm(project, ['install', '--no-audit', '--no-fund', '--prefer-offline', '--loglevel=error', ...args])
}

/** Packs the checkout, and returns the tarball as an argument for `npm install`. It is cached until a file changes. */
export async function packedPackage(): Promise<string> {
  const pack = (folder: string) => npm(projectIn('.'), ['pack', '--ignore-scripts', '--pack-destination', folder])
  const folder = await installed('tarball', hashPackedFiles(), pack)
  utimesSync(folder, new Date(), new Date())
  for (const name of readdirSync(cacheDirectory).filter(name => name.startsWith('tarball-'))) {
    const other = join(cacheDirectory, name)
    const usedAt = statSync(other, { throwIfNoEntry: false })?.mtimeMs ?? 0
    if (Date.now() - usedAt > UNUSED_TARBALL_MS_MAX) rmSync(other, { recursive: true, force: true })
  }
  // Include the package name, or npm would unpack the tarball an extra time to read it.
  return `ottla@file:${join(folder, readdirSync(folder)[0]!)}`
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
