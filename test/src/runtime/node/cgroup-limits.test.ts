import assert from 'node:assert/strict'
import { mkdtempDisposableSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { readCgroupCpuLimit, readCgroupMemoryLimit } from '#src/runtime/node/cgroup-limits.js'
import { writeInto } from '../../../support/system/scratch-folder.js'

const v1 = (top: string) => `40 36 0:36 ${top} /sys/fs/cgroup/memory rw,relatime - cgroup cgroup rw,memory`
const v2 = (top: string, place = '') => `46 36 0:42 ${top} /sys/fs/cgroup${place} rw shared:9 - cgroup2 cgroup2 rw`
const STAT = 'cache 0\nhierarchical_memory_limit 500\nhierarchical_memsw_limit 900'

/** `files` are below /sys/fs/cgroup. */
function readLimit(
  cgroup: string,
  mountinfo: string,
  files: Record<string, string | number>,
  read = readCgroupMemoryLimit,
): number {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'ottla-cgroups-'))
  const write = (path: string, content: string | number) => writeInto(folder.path, path, `${content}\n`)
  write('proc/self/cgroup', cgroup)
  write('proc/self/mountinfo', mountinfo)
  for (const [path, content] of Object.entries(files)) write(`sys/fs/cgroup/${path}`, content)
  return read(folder.path)
}

test('the lowest memory.max or memory.high of a service and its slices counts', () => {
  const folders = ['.', 'a.slice', 'a.slice/a-b.slice', 'a.slice/a-b.slice/ottla.service']
  const paths = folders.flatMap(folder => [`${folder}/memory.max`, `${folder}/memory.high`])
  const others = Object.fromEntries(paths.map((path, at) => [path, at % 3 === 0 ? 900 : 'max']))
  for (const path of paths) {
    const files = { ...others, [path]: 500, 'a.slice/other.service/memory.max': 1 }
    assert.equal(readLimit(`0::/${folders.at(-1)}`, v2('/'), files), 500, path)
  }
})

test('a container finds its cgroups with and without a cgroup namespace', () => {
  assert.equal(readLimit('0::/', v2('/'), { 'memory.max': 500 }), 500)
  assert.equal(readLimit('0::/docker/1/a/b', v2('/docker/1'), { 'a/memory.max': 500 }), 500)
  assert.equal(readLimit('0::/a\\x2db:c/d', v2('/a\\134x2db:c', '/e\\040f'), { 'e f/d/memory.max': 500 }), 500)
  assert.equal(readLimit('4:memory:/', v1('/'), { 'memory/memory.stat': STAT }), 500)
  assert.equal(readLimit('4:memory:/docker/1', v1('/docker/1'), { 'memory/memory.stat': STAT }), 500)
})

test('with both versions, the one with the memory controller counts', () => {
  const mounts = `${v2('/', '/unified')}\n${v1('/')}`
  const files = { 'memory/a/b/memory.stat': STAT, 'unified/c/memory.max': 300 }
  assert.equal(readLimit('5:pids:/\n4:cpu,memory:/a/b\n0::/c', mounts, files), 500)
  assert.equal(readLimit('5:pids:/\n0::/c', mounts, files), 300)
})

test('missing files and the cgroups of others set no limit', () => {
  assert.equal(readLimit('', '', {}), Infinity)
  assert.equal(readLimit('0::/a', v2('/'), { 'a/memory.max': 'max' }), Infinity)
  assert.equal(readLimit('4:memory:/a', v1('/'), {}), Infinity)
  assert.equal(readLimit('0::/docker/12', v2('/docker/1'), { 'memory.max': 500 }), Infinity)
  assert.equal(readLimit('0::/../outside', v2('/'), { 'memory.max': 500 }), Infinity)
})

test('the lowest cpu.max of a service and its slices counts, in cores', () => {
  const readCores = (slice: string, service: string) =>
    readLimit('0::/a/b', v2('/'), { 'a/cpu.max': slice, 'a/b/cpu.max': service }, readCgroupCpuLimit)
  assert.equal(readCores('150000 100000', '100000 50000'), 1.5)
  assert.equal(readCores('max 100000', '100000 50000'), 2)
  assert.equal(readCores('max 100000', 'max 100000'), Infinity)
})

test('version 1 has the CPU limit in the cpu controller, which is neither cpuset nor cpuacct', () => {
  const mount = (names: string) => `40 36 0:36 / /sys/fs/cgroup/${names} rw - cgroup cgroup rw,${names}`
  const limit = (folder: string, quota: number) => ({
    [`${folder}/cpu.cfs_quota_us`]: quota,
    [`${folder}/cpu.cfs_period_us`]: 100_000,
  })
  for (const names of ['cpu', 'cpu,cpuacct', 'cpuacct,cpu']) {
    const cgroups = `6:cpuset:/other\n5:cpuacct:/other\n4:${names}:/a/b\n0::/`
    const mounts = ['cpuset', 'cpuacct', names].map(mount).join('\n')
    const others = { ...limit('cpuset/a', 1), ...limit('cpuacct/a', 1), ...limit(`${names}/other`, 1) }
    const readCores = (quota: number) => {
      const files = { ...others, ...limit(`${names}/a`, quota), ...limit(`${names}/a/b`, -1) }
      return readLimit(cgroups, mounts, files, readCgroupCpuLimit)
    }
    assert.equal(readCores(250_000), 2.5, names)
    assert.equal(readCores(-1), Infinity, names)
  }
})
