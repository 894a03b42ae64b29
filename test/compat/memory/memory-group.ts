import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

const ROOT = '/sys/fs/cgroup'

/** The files of a control group, by the version of the kernel's interface. */
const VERSIONS = [
  {
    root: join(ROOT, 'memory'),
    limit: 'memory.limit_in_bytes',
    peak: 'memory.max_usage_in_bytes',
    events: 'memory.oom_control',
  },
  { root: ROOT, limit: 'memory.max', peak: 'memory.peak', events: 'memory.events' },
]

/** A control group whose processes may use so much memory and no more, like those of a container. */
export interface MemoryGroup {
  /** Begins a command whose process is to be in the group. */
  readonly launcher: readonly string[]
  /** How many of its processes were killed because there was no memory. */
  kills(): number
  /** The most that its processes used, cached files included. */
  peakBytes(): number
  /** Its processes must have ended. */
  remove(): void
}

let groups = 0

/** Makes the group, which needs root. With `isParent`, the processes are in a child group that has no limit itself. */
export function createMemoryGroup(bytesMax: number, isParent: boolean): MemoryGroup {
  const version = VERSIONS.find(({ root, limit }) => existsSync(join(root, limit)) || root === ROOT)!
  // Version 1 allows a group below that of this process, whose limit then still applies.
  const own = /^\d+:memory:(.*)/m.exec(readFileSync('/proc/self/cgroup', 'utf8'))?.[1] ?? ''
  const path = join(
    version.root,
    existsSync(join(version.root, own)) ? own : '',
    `ottla-memory-${process.pid}-${++groups}`,
  )
  const inner = isParent ? join(path, 'child') : path
  try {
    mkdirSync(inner, { recursive: true })
    writeFileSync(join(path, version.limit), String(bytesMax))
  } catch (error) {
    throw new Error(`cannot limit memory with ${path}: ${(error as Error).message}; run this as root`)
  }
  // Version 1 counts a kill only in the group of the process.
  const events = join(existsSync(join(inner, version.events)) ? inner : path, version.events)
  return {
    launcher: ['sh', '-c', `echo $$ > ${join(inner, 'cgroup.procs')} && exec "$@"`, 'sh'],
    kills: () => Number(/^oom_kill (\d+)/m.exec(readFileSync(events, 'utf8'))?.[1]),
    peakBytes: () => Number(readFileSync(join(path, version.peak), 'utf8')),
    remove: () => {
      if (isParent) rmdirSync(inner)
      rmdirSync(path)
    },
  }
}
