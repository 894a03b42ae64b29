import assert from 'node:assert/strict'
import { dynamicOptionsOf } from './metadata-log.js'
import { copiesSince, expectHalfway, expectThrottled, mostParallel, RunningCommand } from './moves.js'
import type { Site } from './site.js'
import { isAtTheLimit, rackViolations, unevenness } from './spread.js'

const MIB = 1024 * 1024
const RATE = 4 * MIB
const PARALLEL = 12
/**
 * The balance command without its disk usage limit. All nodes share this machine's disk, so with the default limit no
 * node would get a replica once that disk is 80 % full.
 */
export const BALANCE = ['cluster', 'balance', '--full-percent', 100]

export async function grow(site: Site): Promise<void> {
  await Promise.all(site.cluster.joining.map(node => node.start()))
}

/** Throws unless the nodes are even, and a second plan is empty. */
async function expectBalanced(site: Site, mayRepeat = true): Promise<void> {
  const { moves } = JSON.parse(await site.ottla(...BALANCE, '--dry-run', '--json')) as { moves: unknown[] }
  const uneven = await unevenness(site)
  const mayBeGrowth = moves.length + uneven.length > 0 && uneven.every(text => text.startsWith('bytes'))
  if (mayRepeat && mayBeGrowth && (await isAtTheLimit(site))) {
    await site.ottla(...BALANCE, '--yes')
    return expectBalanced(site, false)
  }
  assert.deepEqual({ uneven, moves, racks: await rackViolations(site) }, { uneven: [], moves: [], racks: [] })
}

export async function balance(site: Site): Promise<void> {
  await site.ottla(...BALANCE, '--yes')
  await expectBalanced(site)
}

/** Fills the new nodes. The command is killed halfway, and run again. */
export async function balanceWithKill(site: Site): Promise<string> {
  assert.equal((await unevenness(site)).length, 3, 'replicas, leaders and bytes are uneven at first')
  const before = await site.metadata()
  await site.ottla(...BALANCE, '--dry-run')
  assert.deepEqual(copiesSince(await site.metadata(), before.end), [], 'a dry run moves nothing')
  const args = [...BALANCE, '--yes', '--throttle', RATE, '--parallel', PARALLEL]
  const first = new RunningCommand(site, args)
  await first.untilHalfway(before.end)
  const killedAt = Date.now()
  assert.equal((await first.signal('SIGKILL')).signal, 'SIGKILL')
  const left = dynamicOptionsOf((await site.metadata()).image)
  assert.match(left.join('\n'), /follower\.replication\.throttled\.rate/, 'the killed command has left its throttles')
  await site.ottla(...args)
  await expectBalanced(site)
  const log = await site.metadata()
  const copies = copiesSince(log, before.end)
  const parallel = mostParallel(log, before.end)
  assert.ok(parallel <= PARALLEL, `${parallel} partitions moved at once`)
  const rate = (expectThrottled(copies, RATE) / MIB).toFixed(1)
  return `killed with ${expectHalfway(copies, killedAt)}; ${rate} of ${RATE / MIB} MiB/s`
}
