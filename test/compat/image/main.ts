import assert from 'node:assert/strict'
import { mkdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { part, temporaryFolder } from '../../harness/checks.js'
import { runOrThrow } from '../../harness/process.js'
import { defineSuite } from '../../harness/suite.js'
import { installed, succeeds, systemPackages } from '../cache.js'
import { assembleImage } from './assemble.js'
import { imageChecks, type RunInImage } from './checks.js'
import { DEBOOTSTRAP_FLAGS, debootstrap } from './debootstrap.js'

/** Debian 11 has glibc 2.31, which loads its code for name lookups from separate libraries. */
const OLD_RELEASE = 'bullseye'

/** Does what a container runtime does. Writes go to a layer in memory, so the image stays as it is. */
const ENTER = `
  ip link set lo up
  hostname localhost
  mount -t tmpfs tmpfs layer
  mkdir layer/upper layer/work layer/merged
  mount -t overlay -o lowerdir=root,upperdir=layer/upper,workdir=layer/work overlay layer/merged
  cd layer/merged
  mkdir -p proc dev
  mount -t proc proc proc
  touch dev/null
  mount --bind /dev/null dev/null
  echo 127.0.0.1 localhost > etc/hosts
  exec chroot --userspec="$0" --groups= . "$@"`

export const suite = defineSuite({
  about: 'Assembles the file system of the image and tests it under chroot, also with an old glibc. It needs root.',
  async run(parent) {
    await systemPackages([{ packages: ['iproute2'], present: () => succeeds('ip', ['-V']) }])
    const oldBase = await installed('debian', [OLD_RELEASE, DEBOOTSTRAP_FLAGS], path => debootstrap(OLD_RELEASE, path))
    for (const base of [undefined, oldBase]) {
      console.log(`base: ${base === undefined ? 'this machine' : OLD_RELEASE}`)
      await part(parent, '', async context =>
        imageChecks(context, await prepare(temporaryFolder(context, 'image'), base)),
      )
    }
  },
})

async function prepare(folder: string, base: string | undefined): Promise<RunInImage> {
  for (const name of ['root', 'layer']) mkdirSync(join(folder, name))
  const root = join(folder, 'root')
  const { Env, WorkingDir } = await assembleImage(root, base)
  return async (user, script) => {
    const command = ['/usr/bin/env', '-i', '-C', String(WorkingDir), ...(Env as string[]), 'bash', '-ec', script]
    const namespaces = ['--mount', '--net', '--uts', '--pid', '--kill-child']
    const args = [...namespaces, 'sh', '-ec', ENTER, resolveUser(root, user), ...command]
    return (await runOrThrow('unshare', args, { cwd: folder })).stdout
  }
}

/** Converts `user[:group]` to ids with the image's files only, because chroot also accepts this machine's users. */
function resolveUser(root: string, user: string): string {
  if (/^\d+:\d+$/.test(user)) return user
  const find = (file: string, name: string) => {
    const lines = readFileSync(join(root, 'etc', file), 'utf8').split('\n')
    return lines.find(line => line.startsWith(`${name}:`))?.split(':') ?? assert.fail(`/etc/${file} lacks ${name}`)
  }
  const [name = '', group] = user.split(':')
  const [, , uid, gid] = find('passwd', name)
  return `${uid}:${group === undefined ? gid : find('group', group)[2]}`
}
