import assert from 'node:assert/strict'
import { mkdirSync, readdirSync, rmSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { type SuiteContext, temporaryFolder } from '../../harness/checks.js'
import { runOrThrow } from '../../harness/process.js'
import { Program } from '../../harness/program.js'
import { projectDirectory } from '../broker.js'
import { condaPackages, succeeds } from '../cache.js'
import { versions } from '../versions.js'
import type { Docker } from './daemon.js'

export const SCRIPT_TIMEOUT_MS = 900_000
/** The files that the manual tells a user to create. `git pull` keeps them. */
const OWN_FILES = ['.env', 'admin.properties', 'ca.pem']

/** Returns a plugin for `docker compose`, or null if Docker has one. Debian's `docker-compose` lacks `up --wait`. */
export async function installCompose(): Promise<string | null> {
  if (await succeeds('docker', ['compose', 'version'])) return null
  return join(await condaPackages('compose', { 'docker-compose': versions.dockerCompose }), 'docker-compose')
}

/** A user's copy of the repository, in which shell scripts run Docker Compose. */
export class Checkout {
  readonly folder: string
  readonly #context: SuiteContext
  readonly #name: string
  readonly #env: Record<string, string>

  /** `name` names the Compose project and the log. `plugin` is the result of `installCompose`. */
  constructor(context: SuiteContext, name: string, docker: Docker, base: string, plugin: string | null) {
    this.folder = temporaryFolder(context, name)
    this.#context = context
    this.#name = name
    const project = `ottla-${name}-${process.pid}`
    this.#env = { ...docker.env, COMPOSE_PROJECT_NAME: project, NODE_IMAGE: base }
    // Docker's own Compose builds with BuildKit. The plugin would refuse conda-forge's buildx, which has no version.
    if (plugin === null) return
    this.#env.DOCKER_BUILDKIT = '0'
    const config = temporaryFolder(context, 'docker-config')
    mkdirSync(join(config, 'cli-plugins'))
    symlinkSync(plugin, join(config, 'cli-plugins', 'docker-compose'))
    this.#env.DOCKER_CONFIG = config
  }

  /** Replaces the files of a release with the working tree, including uncommitted changes. */
  async pull(): Promise<void> {
    for (const name of readdirSync(this.folder)) {
      if (!OWN_FILES.includes(name)) rmSync(join(this.folder, name), { recursive: true })
    }
    const pack = 'git ls-files -z --cached --others --exclude-standard | tar -c --null --ignore-failed-read -T -'
    const script = `set -o pipefail; ${pack} | tar -x -C "$0"`
    await runOrThrow('bash', ['-c', script, this.folder], { cwd: projectDirectory })
  }

  /** Starts a script without `set -e`, because a user's terminal does not stop at a failure either. */
  start(script: string): Program {
    const options = { cwd: this.folder, env: this.#env, niceness: 0 }
    const program = new Program(`compose-${this.#name}`, ['bash', '-c', script], options)
    program.endInput()
    this.#context.defer(() => program.kill())
    return program
  }

  /** Runs a script and logs its output. Throws if it fails. */
  async run(script: string): Promise<void> {
    await expectSuccess(this.start(script))
  }

  /** Runs a script and returns its standard output. Throws if it fails. */
  async read(script: string): Promise<string> {
    return (await runOrThrow('bash', ['-ec', script], { cwd: this.folder, env: this.#env })).stdout.trim()
  }
}

export async function expectSuccess(script: Program): Promise<void> {
  assert.equal(await script.ended(SCRIPT_TIMEOUT_MS), 0, `see ${script.logFile}\n${script.lastLines()}`)
}
