import { existsSync, mkdirSync, readdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { eventually } from '../../../support/wait.js'
import { type Worker, workers } from './layout.js'

const ROOT = '/sys/fs/cgroup'
/** The weight of one process. Without more, all pods together would get as much of a busy machine as one process. */
const CPU_SHARES = 1024

/** The cgroup of a rig in one hierarchy of cgroup v1. */
export interface Cgroup {
  /** The name of the hierarchy's folder, such as `memory` or `cpu,cpuacct`. */
  readonly hierarchy: string
  readonly mountOptions: string
  readonly path: string
}

/** The cgroups of the rig in this folder. They are below those of this process, so that its limits still apply. */
export function cgroupsOf(folder: string): Cgroup[] {
  const lines = readFileSync('/proc/self/cgroup', 'utf8').matchAll(/^\d+:([^:]+):(.*)$/gm)
  const cgroups = [...lines].map(([, controllers = '', own = '']) => {
    const hierarchy = controllers.replace('name=', '')
    const mountOptions = hierarchy === controllers ? controllers : `none,${controllers}`
    return { hierarchy, mountOptions, path: join(ROOT, hierarchy, own, basename(folder)) }
  })
  return cgroups.filter(({ hierarchy }) => existsSync(join(ROOT, hierarchy)))
}

/** Creates the cgroups, with one child for each worker. */
export function createCgroups(cgroups: readonly Cgroup[]): void {
  if (!cgroups.some(({ hierarchy }) => hierarchy === 'memory'))
    throw new Error('this suite needs a machine with cgroup v1: boot with systemd.unified_cgroup_hierarchy=0')
  for (const { hierarchy, path } of cgroups) {
    for (const one of [path, ...workers.map(worker => join(path, worker.name))]) {
      mkdirSync(one)
      // A new cpuset has no processors and no memory, so no process could enter it.
      for (const file of hierarchy === 'cpuset' ? ['cpuset.cpus', 'cpuset.mems'] : []) {
        writeFileSync(join(one, file), readFileSync(join(one, '..', file)))
      }
    }
    if (existsSync(join(path, 'cpu.shares'))) writeFileSync(join(path, 'cpu.shares'), `${CPU_SHARES * workers.length}`)
  }
}

/** Shell commands that move the shell into the cgroups of a worker. */
export function enterCommands(cgroups: readonly Cgroup[], worker: Worker): string[] {
  return cgroups.map(({ path }) => `echo $$ > '${join(path, worker.name, 'cgroup.procs')}'`)
}

/** Shell commands for a new cgroup namespace. After them, the worker sees its own cgroups as the roots, and no others. */
export function mountCommands(cgroups: readonly Cgroup[]): string[] {
  return [
    `mount -t tmpfs -o mode=755 tmpfs ${ROOT}`,
    ...cgroups.flatMap(({ hierarchy, mountOptions }) => [
      `mkdir ${ROOT}/${hierarchy}`,
      `mount -t cgroup -o ${mountOptions} cgroup ${ROOT}/${hierarchy}`,
    ]),
  ]
}

/** Removes the cgroups and all below them. A cgroup is busy until the kernel has ended its last process. */
export async function removeCgroups(cgroups: readonly Cgroup[]): Promise<void> {
  for (const { path } of cgroups) await eventually(async () => remove(path), 60_000)
}

function remove(path: string): void {
  if (!existsSync(path)) return
  for (const entry of readdirSync(path, { withFileTypes: true })) {
    if (entry.isDirectory()) remove(join(path, entry.name))
  }
  rmdirSync(path)
}
