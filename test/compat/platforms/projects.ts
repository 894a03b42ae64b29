import { cpSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { runOrThrow } from '../../harness/process.js'
import { compatDirectory, projectDirectory } from '../broker.js'
import { versions } from '../versions.js'

/** The files that are copied into each project. */
export const templateDirectory = join(compatDirectory, 'platforms', 'project')

/** The client and its codecs. None has native code, so they run on every platform. */
const CLIENT_PACKAGES = [
  `kafkajs@${versions.kafkajs}`,
  `kafkajs-snappy@${versions.kafkajsSnappy}`,
  `lz4js@${versions.lz4js}`,
  `@bokuweb/zstd-wasm@${versions.zstdWasm}`,
]
const NPM_MS_MAX = 300_000

/** Projects that have installed the packed tarball. Runtimes with the same options of npm share one. */
export class Projects {
  readonly #root: string
  readonly #folders = new Map<string, string>()
  #tarball: string | null = null

  constructor(root: string) {
    this.#root = root
  }

  /** Returns the folder of the project. Its name has a space, like many folders of users. */
  async folderFor(npmOptions: readonly string[] = []): Promise<string> {
    const key = npmOptions.join(' ')
    const known = this.#folders.get(key)
    if (known !== undefined) return known
    this.#tarball ??= await this.#pack()
    const folder = join(this.#root, `project ${this.#folders.size + 1}`)
    mkdirSync(folder)
    writeFileSync(join(folder, 'package.json'), JSON.stringify({ private: true }))
    const options = ['--no-audit', '--no-fund', '--prefer-offline', '--loglevel=error', ...npmOptions]
    await npm(folder, ['install', ...options, this.#tarball, ...CLIENT_PACKAGES])
    cpSync(templateDirectory, folder, { recursive: true })
    this.#folders.set(key, folder)
    return folder
  }

  async #pack(): Promise<string> {
    await npm(projectDirectory, ['pack', '--ignore-scripts', '--pack-destination', this.#root])
    return join(this.#root, readdirSync(this.#root).find(name => name.endsWith('.tgz'))!)
  }
}

async function npm(cwd: string, args: readonly string[]): Promise<void> {
  // `npm run` passes its settings on in variables. Those that name this package must not reach another project.
  const inherited = Object.keys(process.env).filter(name => /^npm_(package|lifecycle|config_local_prefix)/.test(name))
  const env = Object.fromEntries(inherited.map(name => [name, undefined]))
  // On Windows, `npm` is a batch file that only a shell can start. `npm run` names the script behind it.
  const script = process.platform === 'win32' ? process.env.npm_execpath : undefined
  const options = { cwd, env, timeoutMs: NPM_MS_MAX }
  await (script === undefined
    ? runOrThrow('npm', args, options)
    : runOrThrow(process.execPath, [script, ...args], options))
}
