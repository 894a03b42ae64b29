import assert from 'node:assert/strict'
import { cpSync, existsSync, mkdirSync, readFileSync, renameSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { runOrThrow } from '../../harness/process.js'
import { projectDirectory } from '../broker.js'

/** The settings of an image, with the names of the OCI image specification. */
export type ImageConfig = Record<string, unknown>

/** Unlike a base image, this machine may have libraries in folders where the loader finds them only by this file. */
export const LIBRARY_INDEX = '/etc/ld.so.cache'

/** Runs $STEP in the file system $BASE. The mounts keep the paths of the build stage, the image and Node.js. */
const IN_BASE = `
  for path in "$PWD" "$IMAGE" "$NODE_FOLDER"; do mkdir -p "$BASE$path"; mount --bind "$path" "$BASE$path"; done
  mount -t proc proc "$BASE/proc"
  exec chroot "$BASE" env -C "$PWD" sh -c "$STEP"`

/**
 * Follows the Dockerfile without Docker. The built checkout and this machine stand in for the build stage, up to the
 * step that assembles /image. That step and the final stage are read from the Dockerfile, so they cannot differ from it.
 * `base` is a file system that replaces this machine's as the base image. The stage is made beside `root`.
 */
export async function assembleImage(root: string, base?: string, project = projectDirectory): Promise<ImageConfig> {
  const lines = readFileSync(join(project, 'Dockerfile'), 'utf8').replaceAll('\\\n', '').split('\n')
  const instructions = lines.filter(line => /^[A-Z]/.test(line))
  const finalStage = instructions.indexOf('FROM scratch')
  const assemble = instructions[finalStage - 1] ?? ''
  assert.match(assemble, /^RUN .*add-programs \/image/, 'the build stage of the Dockerfile must end with /image')
  const stage = join(root, '..', 'build')
  const node = process.execPath
  copyBuild(project, stage)
  const options = { cwd: stage, env: { PATH: `${dirname(node)}:${process.env.PATH}`, IMAGE: root } }
  // The code cache is only valid for the version of Node.js that made it.
  await runOrThrow(node, [join(project, 'dist/src/cli/make-code-cache.js'), 'dist/bundle'], options)
  await runOrThrow(node, [join(project, 'dist/src/cli/packaging/make-image-sbom.js')], options)
  const step = assemble.slice('RUN '.length).replaceAll(/ \/image\b/g, ' "$IMAGE"')
  if (base === undefined) {
    await runOrThrow('sh', ['-c', step], options)
    cpSync(LIBRARY_INDEX, join(root, LIBRARY_INDEX))
  } else {
    const env = { ...options.env, BASE: base, NODE_FOLDER: dirname(node), STEP: step }
    await runOrThrow('unshare', ['--mount', 'sh', '-ec', IN_BASE], { cwd: stage, env })
  }
  renameSync(join(root, node), join(root, 'usr/local/bin/node'))
  return runFinalStage(root, instructions.slice(finalStage + 1))
}

/** Copies what the build stage has after `npm run bundle` and `npm prune --omit=dev`. */
function copyBuild(project: string, stage: string): void {
  const lock = JSON.parse(readFileSync(join(project, 'package-lock.json'), 'utf8'))
  const packages = Object.keys(lock.packages).filter(path => path !== '' && lock.packages[path].dev !== true)
  // The lock file also lists the optional packages of other platforms.
  const present = packages.filter(path => existsSync(join(project, path)))
  mkdirSync(join(stage, 'node_modules'), { recursive: true })
  for (const path of ['package.json', 'LICENSE', 'README.md', 'config', 'docker', 'dist/bundle', ...present]) {
    cpSync(join(project, path), join(stage, path), { recursive: true })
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
