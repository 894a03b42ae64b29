import { copyFileSync, cpSync, mkdirSync, mkdtempSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { npmPackages } from '../compat/cache.js'
import { versions } from '../compat/versions.js'
import { describeEnd, run } from '../harness/process.js'
import { matchesAny, requireMatches } from '../harness/selection.js'
import { type NodeName, nodes, type Project, projects, tools } from './projects.js'
import { runSteps, type Step } from './steps.js'

/*
 * npm run compat -- install [TEXT]...: installs the package as users do, without a lock file and outside of the
 * working tree, and writes and reads records with kafkajs. Each TEXT chooses steps by their name.
 *
 *   the packed tarball   into an empty project on each Node.js, for the command, import and require
 *   the git URL          which npm clones and builds; without changes that are not committed
 *   projects.ts          test runners and TypeScript compilers
 */

const TEMPLATES = 'test/install/projects'
/** Programs that run in every empty project. */
const PROGRAMS = ['command.cjs', 'import.mjs', 'require.cjs']
/** How many steps run at a time. */
const JOBS = 2
const COMMAND_MS_MAX = 300_000

/** Runs a command in a folder; the Node.js comes before all others in PATH. */
type RunCommand = (node: NodeName, folder: string, command: readonly string[]) => Promise<void>

/** Returns the exit status. */
export async function installMain(texts: readonly string[]): Promise<number> {
  const startedAt = Date.now()
  const runCommand = await commandRunner()
  const toolsFolder = await npmPackages('install-tools', tools)
  const root = mkdtempSync(join(tmpdir(), 'ottla-install-'))
  try {
    await runCommand('Node.js 20', '.', ['npm', 'pack', '--ignore-scripts', '--pack-destination', root])
    const installer = new Installer(root, runCommand)
    const steps = [
      installer.gitUrl(),
      ...(Object.keys(nodes) as NodeName[]).map(node => installer.emptyProject(node)),
      installer.newerNativePackage(),
      ...installer.projects(toolsFolder),
    ]
    requireMatches(steps, texts)
    const failed = await runSteps(
      steps.filter(({ name }) => matchesAny(name, texts)),
      JOBS,
    )
    process.stdout.write(`\n${failed} failed (${Math.round((Date.now() - startedAt) / 1000)} s)\n`)
    return failed === 0 ? 0 : 1
  } finally {
    rmSync(root, { recursive: true, force: true })
  }
}

async function commandRunner(): Promise<RunCommand> {
  const binary = `node-${process.platform}-${process.arch}`
  const aliases = Object.entries(nodes).map(([name, version]) => [aliasOf(name), `npm:${binary}@${version}`])
  const binaries = await npmPackages('install-nodes', Object.fromEntries(aliases))
  return async (node, folder, [program, ...args]) => {
    const path = `${join(binaries, 'node_modules', aliasOf(node), 'bin')}:${process.env.PATH}`
    // What npm tells this process must not reach the npm of a project.
    const npm = Object.keys(process.env).filter(name => /^npm_/i.test(name))
    const env = {
      ...Object.fromEntries(npm.map(name => [name, undefined])),
      PATH: path,
      KAFKAJS_NO_PARTITIONER_WARNING: '1',
    }
    const finished = await run(program!, args, { cwd: folder, env, timeoutMs: COMMAND_MS_MAX })
    if (finished.code !== 0) throw new Error(`${[program, ...args].join(' ')}\n${describeEnd(finished)}`)
  }
}

const aliasOf = (node: string): string => node.toLowerCase().replaceAll(/[^a-z0-9]+/g, '-')

class Installer {
  readonly #root: string
  readonly #runCommand: RunCommand
  readonly #tarball: string

  constructor(root: string, runCommand: RunCommand) {
    this.#root = root
    this.#runCommand = runCommand
    this.#tarball = join(root, readdirSync(root).find(name => name.endsWith('.tgz'))!)
  }

  emptyProject(node: NodeName): Step {
    return this.#withPrograms(`the tarball on ${node}`, node, this.#tarball)
  }

  gitUrl(): Step {
    return this.#withPrograms('the git URL', 'Node.js 20', `git+file://${resolve('.')}`)
  }

  /** A version of fs-native-extensions that ends this Node.js with a segmentation fault when it is loaded. */
  newerNativePackage(): Step {
    const overrides = { 'fs-native-extensions': '1.6.0' }
    return this.#withPrograms('a newer native package on Node.js 20', 'Node.js 20', this.#tarball, { overrides })
  }

  #withPrograms(name: string, node: NodeName, source: string, manifest: object = {}): Step {
    const run = async () => {
      const folder = join(this.#root, aliasOf(name))
      await this.#install(node, folder, source, manifest)
      for (const file of ['records.cjs', ...PROGRAMS]) copyFileSync(join(TEMPLATES, file), join(folder, file))
      for (const file of PROGRAMS) await this.#runCommand(node, folder, ['node', file])
    }
    return { name, run }
  }

  async #install(node: NodeName, folder: string, source: string, manifest: object = {}): Promise<void> {
    mkdirSync(folder)
    writeFileSync(join(folder, 'package.json'), JSON.stringify({ private: true, ...manifest }))
    const options = ['--no-audit', '--no-fund', '--prefer-offline', '--loglevel=error']
    await this.#runCommand(node, folder, ['npm', 'install', ...options, source, `kafkajs@${versions.kafkajs}`])
  }

  /** All projects share one folder, which is installed by the first of them. */
  projects(toolsFolder: string): Step[] {
    const folder = join(this.#root, 'projects')
    let installing: Promise<void> | null = null
    return projects.map(project => ({
      name: project.name,
      run: async () => {
        installing ??= this.#installProjects(folder, toolsFolder)
        await installing
        await this.#runProject(folder, project)
      },
    }))
  }

  async #installProjects(folder: string, toolsFolder: string): Promise<void> {
    symlinkSync(join(toolsFolder, 'node_modules'), join(this.#root, 'node_modules'))
    await this.#install('Node.js 20', folder, this.#tarball)
    cpSync(TEMPLATES, folder, { recursive: true })
    for (const name of ['program', 'without-node']) {
      copyFileSync(join(folder, `typescript/${name}.ts`), join(folder, `typescript/${name}.mts`))
    }
    for (const copy of [1, 2, 3]) {
      copyFileSync(join(folder, 'vitest/broker.spec.mjs'), join(folder, `vitest/broker-${copy}.spec.mjs`))
    }
  }

  async #runProject(folder: string, { node, files = {}, commands }: Project): Promise<void> {
    for (const [path, content] of Object.entries(files)) writeFileSync(join(folder, path), JSON.stringify(content))
    for (const command of commands) await this.#runCommand(node, folder, command)
  }
}
