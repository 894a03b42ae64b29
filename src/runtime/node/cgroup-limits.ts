/**
 * Finds the limits that Linux control groups put on this process. Node.js reads only the process's own cgroup, but the
 * limits of all its parents apply too, such as those of a systemd slice.
 */

import { readFileSync } from 'node:fs'
import { valueOr } from '#storage/control-flow.js'

/** For each version of cgroups, reads the limits of a cgroup. `folders` lead from the top down to that cgroup. */
type LimitReaders = Readonly<Record<1 | 2, (folders: readonly string[]) => readonly (string | number | undefined)[]>>

/** Returns the lowest limit in bytes; Infinity if none is visible. Tests set `root` to a folder with /proc and /sys. */
export function readCgroupMemoryLimit(root = ''): number {
  return readLowestLimit(root, 'memory', {
    // The kernel computes this limit. It includes parents that a container cannot see.
    1: folders => [/^hierarchical_memory_limit (\d+)$/m.exec(readText(`${folders.at(-1)}/memory.stat`))?.[1]],
    // Above memory.high, the kernel slows a process down until it is of no use.
    2: folders => folders.flatMap(folder => [readText(`${folder}/memory.max`), readText(`${folder}/memory.high`)]),
  })
}

/** Returns the lowest limit in cores, such as 1.5; Infinity if none is visible. */
export function readCgroupCpuLimit(root = ''): number {
  const divide = ([quota, period]: readonly string[]) => Number(quota) / Number(period)
  return readLowestLimit(root, 'cpu', {
    1: folders => folders.map(folder => divide(['quota', 'period'].map(n => readText(`${folder}/cpu.cfs_${n}_us`)))),
    2: folders => folders.map(folder => divide(readText(`${folder}/cpu.max`).split(' '))),
  })
}

function readLowestLimit(root: string, controller: string, readers: LimitReaders): number {
  // How each version appears in /proc/self/cgroup and /proc/self/mountinfo.
  const versions = [
    {
      membership: new RegExp(`^\\d+:(?:[^:\\n]*,)?${controller}(?:,[^:\\n]*)?:(.*)$`, 'm'),
      mount: new RegExp(` - cgroup \\S* \\S*\\b${controller}\\b`),
      readLimits: readers[1],
    },
    { membership: /^0::(.*)$/m, mount: / - cgroup2 /, readLimits: readers[2] },
  ]
  const memberships = readText(`${root}/proc/self/cgroup`)
  // If a machine has both versions, the controller belongs to version 1 if that lists it.
  for (const { membership, mount, readLimits } of versions) {
    const cgroup = membership.exec(memberships)?.[1]
    if (cgroup === undefined) continue
    const limits = readText(`${root}/proc/self/mountinfo`)
      .split('\n')
      .filter(line => mount.test(line))
      .map(line => listFolders(line, cgroup).map(folder => root + folder))
      .flatMap(folders => (folders.length === 0 ? [] : readLimits(folders)))
    // 'max', -1 and a missing file all mean that there is no limit.
    return Math.min(...limits.map(Number).filter(limit => limit > 0))
  }
  return Infinity
}

/**
 * Lists the folders from the top of a mount down to the cgroup; none if the mount does not contain the cgroup. A
 * container's mount shows only a part of the hierarchy.
 */
function listFolders(mountLine: string, cgroup: string): string[] {
  const [, , , top = '', mountPoint = ''] = mountLine.split(' ').map(unescapeField)
  const prefix = top === '/' ? top : `${top}/`
  const names = cgroup.slice(prefix.length).split('/').filter(Boolean)
  if (!`${cgroup}/`.startsWith(prefix) || names.includes('..')) return []
  return [mountPoint, ...names.map((_, at) => [mountPoint, ...names.slice(0, at + 1)].join('/'))]
}

/** mountinfo writes spaces and backslashes as octal numbers. */
function unescapeField(field: string): string {
  return field.replace(/\\([0-7]{3})/g, (_, octal) => String.fromCharCode(Number.parseInt(octal, 8)))
}

function readText(path: string): string {
  return valueOr(() => readFileSync(path, 'utf8'), '')
}
