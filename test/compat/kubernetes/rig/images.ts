import assert from 'node:assert/strict'
import { copyFileSync, cpSync, existsSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { projectDirectory } from '../../broker.js'
import { newNode } from '../../cache.js'
import { runOrThrow } from '../../process.js'
import { filesOf, workers } from './layout.js'
import { CURL, INIT, KCAT } from './programs.js'

/** Two tags of the same image, so that an upgrade can change the tag. */
export const OTTLA_IMAGE = { repository: 'localhost/ottla', tag: 'first', nextTag: 'second' } as const
export const PAUSE_IMAGE = 'localhost/pause:rig'
export const DNS_IMAGE = 'localhost/coredns:rig'
export const CLIENT_IMAGE = 'localhost/client:rig'

/** The settings of an image, with the names of the OCI image specification. */
type ImageConfig = Record<string, unknown>

/** Builds all images as archives in the folder of a rig. */
export async function buildImages(folder: string, programs: string): Promise<void> {
  const { repository, tag, nextTag } = OTTLA_IMAGE
  const { images } = filesOf(folder)
  await buildImage(join(images, 'ottla'), [`${repository}:${tag}`, `${repository}:${nextTag}`], fillOttla)
  await buildImage(join(images, 'pause'), [PAUSE_IMAGE], onlyProgram(INIT, '-P'))
  await buildImage(join(images, 'dns'), [DNS_IMAGE], onlyProgram(join(programs, 'coredns')))
  await buildImage(join(images, 'client'), [CLIENT_IMAGE], fillClient)
}

/** Imports the archives into the container runtime of each worker. */
export async function importImages(folder: string): Promise<void> {
  const { images, socket } = filesOf(folder)
  const importAll = async (address: string) => {
    for (const name of ['pause', 'dns', 'client', 'ottla']) {
      const archive = join(images, `${name}.tar`)
      await runOrThrow('ctr', ['--address', address, '--namespace', 'k8s.io', 'images', 'import', archive])
    }
  }
  await Promise.all(workers.map(worker => importAll(socket(worker))))
}

/** Writes `<work>.tar` in the format of `docker save`, with one layer. */
async function buildImage(work: string, tags: string[], fill: (root: string) => Promise<ImageConfig>): Promise<void> {
  const root = join(work, 'root')
  rmSync(work, { recursive: true, force: true })
  mkdirSync(root, { recursive: true })
  const config = await fill(root)
  await runOrThrow('tar', ['--numeric-owner', '-C', root, '-cf', join(work, 'layer.tar'), '.'])
  const [digest] = (await runOrThrow('sha256sum', [join(work, 'layer.tar')])).stdout.split(' ')
  const architecture = process.arch === 'x64' ? 'amd64' : process.arch
  const image = { architecture, os: 'linux', config, rootfs: { type: 'layers', diff_ids: [`sha256:${digest}`] } }
  writeFileSync(join(work, 'config.json'), JSON.stringify(image))
  const manifest = [{ Config: 'config.json', RepoTags: tags, Layers: ['layer.tar'] }]
  writeFileSync(join(work, 'manifest.json'), JSON.stringify(manifest))
  await runOrThrow('tar', ['-C', work, '-cf', `${work}.tar`, 'manifest.json', 'config.json', 'layer.tar'])
  rmSync(work, { recursive: true })
}

function onlyProgram(program: string, ...args: string[]): (root: string) => Promise<ImageConfig> {
  return async root => {
    copyFileSync(program, join(root, 'program'))
    return { Entrypoint: ['/program', ...args] }
  }
}

async function fillClient(root: string): Promise<ImageConfig> {
  await runOrThrow('bash', [join(projectDirectory, 'docker', 'add-programs'), root, KCAT, CURL])
  return { Entrypoint: ['sleep', 'infinity'], Env: ['PATH=/usr/bin'] }
}

/**
 * Follows the Dockerfile without Docker. The built checkout and this machine stand in for the build stage, up to the
 * step that assembles /image. That step and the final stage are read from the Dockerfile, so they cannot differ from it.
 */
async function fillOttla(root: string): Promise<ImageConfig> {
  const lines = readFileSync(join(projectDirectory, 'Dockerfile'), 'utf8').replaceAll('\\\n', '').split('\n')
  const instructions = lines.filter(line => /^[A-Z]/.test(line))
  const finalStage = instructions.indexOf('FROM scratch')
  const assemble = instructions[finalStage - 1] ?? ''
  assert.match(assemble, /^RUN .*add-programs \/image/, 'the build stage of the Dockerfile must end with /image')
  const stage = join(root, '..', 'build')
  const node = await newNode()
  copyBuild(stage)
  const options = { cwd: stage, env: { PATH: `${dirname(node)}:${process.env.PATH}`, IMAGE: root } }
  // The code cache is only valid for the version of Node.js that made it.
  await runOrThrow(node, [join(projectDirectory, 'dist/src/cli/make-code-cache.js'), 'dist/bundle'], options)
  await runOrThrow('sh', ['-c', assemble.slice('RUN '.length).replaceAll(/ \/image\b/g, ' "$IMAGE"')], options)
  renameSync(join(root, node), join(root, 'usr/local/bin/node'))
  return runFinalStage(root, instructions.slice(finalStage + 1))
}

/** Copies what the build stage has after `npm run bundle` and `npm prune --omit=dev`. */
function copyBuild(stage: string): void {
  const lock = JSON.parse(readFileSync(join(projectDirectory, 'package-lock.json'), 'utf8'))
  const packages = Object.keys(lock.packages).filter(path => path !== '' && lock.packages[path].dev !== true)
  // The lock file also lists the optional packages of other platforms.
  const present = packages.filter(path => existsSync(join(projectDirectory, path)))
  mkdirSync(join(stage, 'node_modules'), { recursive: true })
  for (const path of ['package.json', 'LICENSE', 'README.md', 'config', 'docker', 'dist/bundle', ...present]) {
    cpSync(join(projectDirectory, path), join(stage, path), { recursive: true })
  }
}

async function runFinalStage(root: string, instructions: readonly string[]): Promise<ImageConfig> {
  const config: ImageConfig = {}
  const variables: string[] = []
  const setOf = (names: string[]) => Object.fromEntries(names.map(name => [name, {}]))
  for (const instruction of instructions) {
    const [, name, rest = ''] = /^(\w+) +(.*)$/.exec(instruction) ?? []
    if (name === 'ENV') variables.push(...rest.split(/ +/))
    else if (name === 'RUN') await runOrThrow('chroot', [root, 'env', '-i', ...variables, ...JSON.parse(rest)])
    else if (name === 'USER') config.User = rest
    else if (name === 'WORKDIR') config.WorkingDir = rest
    else if (name === 'VOLUME') config.Volumes = setOf(JSON.parse(rest))
    else if (name === 'STOPSIGNAL') config.StopSignal = rest
    else if (name === 'ENTRYPOINT') config.Entrypoint = JSON.parse(rest)
    else if (name === 'CMD') config.Cmd = JSON.parse(rest)
    // /image is already there, and Kubernetes ignores the ports and the health check of an image.
    else assert.match(instruction, /^(COPY --from=build \/image \/$|EXPOSE |HEALTHCHECK )/)
  }
  return { ...config, Env: variables }
}
