import { copyFileSync, mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { runOrThrow } from '../../../harness/process.js'
import { buildRevision } from '../../../releases/builds.js'
import { PREVIOUS_RELEASE } from '../../../releases/commits.js'
import { projectDirectory } from '../../broker.js'
import { assembleImage, type ImageConfig } from '../../image/assemble.js'
import { filesOf, workers } from './layout.js'
import { CURL, INIT, KCAT } from './programs.js'

/** Two tags of the same image, so that an upgrade can change the tag. */
export const OTTLA_IMAGE = { repository: 'localhost/ottla', tag: 'first', nextTag: 'second' } as const
export const PAUSE_IMAGE = 'localhost/pause:rig'
export const DNS_IMAGE = 'localhost/coredns:rig'
export const CLIENT_IMAGE = 'localhost/client:rig'

/** Builds all images as archives in the folder of a rig. */
export async function buildImages(folder: string, programs: string): Promise<void> {
  const { repository, tag, nextTag } = OTTLA_IMAGE
  const { images } = filesOf(folder)
  await buildImage(join(images, 'ottla'), [`${repository}:${tag}`, `${repository}:${nextTag}`], assembleImage)
  const released = await buildRevision(PREVIOUS_RELEASE)
  const assembleReleased = (root: string) => assembleImage(root, undefined, released.folder)
  await buildImage(join(images, 'released'), [`${repository}:${PREVIOUS_RELEASE}`], assembleReleased)
  await buildImage(join(images, 'pause'), [PAUSE_IMAGE], onlyProgram(INIT, '-P'))
  await buildImage(join(images, 'dns'), [DNS_IMAGE], onlyProgram(join(programs, 'coredns')))
  await buildImage(join(images, 'client'), [CLIENT_IMAGE], fillClient)
}

/** Imports the archives into the container runtime of each worker. */
export async function importImages(folder: string): Promise<void> {
  const { images, socket } = filesOf(folder)
  const importAll = async (address: string) => {
    for (const name of ['pause', 'dns', 'client', 'ottla', 'released']) {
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
