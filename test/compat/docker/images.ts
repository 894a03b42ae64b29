import {
  copyFileSync,
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  realpathSync,
  rmSync,
  symlinkSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { runOrThrow } from '../../harness/process.js'
import { projectDirectory } from '../broker.js'
import { debootstrap } from '../image/debootstrap.js'
import type { Docker } from './daemon.js'

const CERTIFICATES = '/etc/ssl/certs/ca-certificates.crt'
const PULL_TIMEOUT_MS = 300_000

/** The name of the image that is tested, as in docker-compose.yml. */
export const IMAGE = 'ottla'

/** The default of NODE_IMAGE in the Dockerfile. */
function nodeImage(): string {
  const text = readFileSync(join(projectDirectory, 'Dockerfile'), 'utf8')
  const image = /^ARG NODE_IMAGE=(\S+)$/m.exec(text)?.[1]
  if (image === undefined) throw new Error('the Dockerfile has no ARG NODE_IMAGE=...')
  return image
}

/**
 * Returns the base image to build from: the default of the Dockerfile, or an image made on this machine if the default
 * cannot be pulled or `mayPull` is false.
 */
export async function baseImage(docker: Docker, mayPull: boolean): Promise<string> {
  const wanted = nodeImage()
  if ((await docker.tryDocker(['image', 'inspect', wanted])).code === 0) return wanted
  if (mayPull && (await docker.tryDocker(['pull', wanted], { timeoutMs: PULL_TIMEOUT_MS })).code === 0) return wanted
  const release = /-([a-z]+)-slim$/.exec(wanted)?.[1] ?? 'stable'
  const local = `ottla-local-node:${process.versions.node}-${release}`
  if ((await docker.tryDocker(['image', 'inspect', local])).code !== 0) await makeImage(docker, local, release)
  process.stdout.write(`${wanted} was not pulled: building from ${local}, made on this machine\n`)
  return local
}

/** Makes an image of a Debian release with debootstrap and adds this machine's Node.js and npm. */
async function makeImage(docker: Docker, name: string, release: string): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), 'ottla-base-'))
  try {
    const root = join(folder, 'root')
    process.stdout.write(`make ${name} with debootstrap\n`)
    await debootstrap(release, root)
    copyFileSync(process.execPath, join(root, 'usr/local/bin/node'))
    const npm = realpathSync((await runOrThrow('sh', ['-c', 'command -v npm'])).stdout.trim())
    cpSync(dirname(dirname(npm)), join(root, 'usr/local/lib/node_modules/npm'), { recursive: true })
    symlinkSync('../lib/node_modules/npm/bin/npm-cli.js', join(root, 'usr/local/bin/npm'))
    const changes: string[] = []
    if (existsSync(CERTIFICATES)) {
      mkdirSync(join(root, dirname(CERTIFICATES)), { recursive: true })
      copyFileSync(CERTIFICATES, join(root, CERTIFICATES))
      changes.push('--change', `ENV NODE_EXTRA_CA_CERTS=${CERTIFICATES}`)
    }
    await runOrThrow('tar', ['-C', root, '-cf', join(folder, 'root.tar'), '.'], { timeoutMs: 300_000 })
    await docker.docker(['import', ...changes, join(folder, 'root.tar'), name])
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
}

/** Builds the image of the Dockerfile. */
export async function buildImage(docker: Docker, base: string): Promise<void> {
  await cacheBuildStage(docker, base, projectDirectory, 'latest')
  await build(docker, base, projectDirectory, ['--tag', IMAGE])
}

/** Tags the build stage, so that its layers (such as `npm ci`) stay cached. Untagged layers are pruned after each run. */
export async function cacheBuildStage(docker: Docker, base: string, folder: string, tag: string): Promise<void> {
  await build(docker, base, folder, ['--target', 'build', '--tag', `${IMAGE}-build-stage:${tag}`])
}

function build(docker: Docker, base: string, folder: string, flags: readonly string[]): Promise<string> {
  const args = ['build', ...flags, '--build-arg', `NODE_IMAGE=${base}`, folder]
  return docker.docker(args, { env: { DOCKER_BUILDKIT: '0' } })
}
