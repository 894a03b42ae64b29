/**
 * Finds the memory limit that Linux control groups put on this process. Node.js reads only the process's own cgroup,
 * but the limits of all its parents apply too, such as that of a systemd slice.
 */
import { readFileSync } from 'node:fs'

/** How each version of cgroups appears in /proc/self/cgroup and /proc/self/mountinfo, and where it has its limits. */
const VERSIONS = [
  {
    membership: /^\d+:(?:[^:\n]*,)?memory(?:,[^:\n]*)?:(.*)$/m,
    mount: / - cgroup \S* \S*\bmemory\b/,
    // The kernel computes this limit. It includes parents that a container cannot see.
    readLimits: (folders: readonly string[]) => [
      /^hierarchical_memory_limit (\d+)$/m.exec(readText(`${folders.at(-1)}/memory.stat`))?.[1],
    ],
  },
  {
    membership: /^0::(.*)$/m,
    mount: / - cgroup2 /,
    // Above memory.high, the kernel slows a process down until it is of no use.
    readLimits: (folders: readonly string[]) =>
      folders.flatMap(folder => [readText(`${folder}/memory.max`), readText(`${folder}/memory.high`)]),
  },
]

/** Returns the lowest limit in bytes; Infinity if none is visible. Tests set `root` to a folder with /proc and /sys. */
export function readCgroupMemoryLimit(root = ''): number {
  const memberships = readText(`${root}/proc/self/cgroup`)
  // If a machine has both versions, the memory controller belongs to version 1 if that lists it.
  for (const { membership, mount, readLimits } of VERSIONS) {
    const cgroup = membership.exec(memberships)?.[1]
    if (cgroup === undefined) continue
    const limits = readText(`${root}/proc/self/mountinfo`)
      .split('\n')
      .filter(line => mount.test(line))
      .map(line => listFolders(line, cgroup).map(folder => root + folder))
      .flatMap(folders => (folders.length === 0 ? [] : readLimits(folders)))
    // Both 'max' and a missing file mean that there is no limit.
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
  try {
    return readFileSync(path, 'utf8')
  } catch {
    return ''
  }
}
