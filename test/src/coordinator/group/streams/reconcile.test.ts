import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { activeEpochs, MemberState, reconcile, UNASSIGNED } from '#src/coordinator/group/streams/reconcile.js'
import { TaskHolders } from '#src/coordinator/group/streams/task-holders.js'
import { NO_TASKS, type TaskRole } from '#src/coordinator/group/streams/tasks.js'

const as = (role: TaskRole | null) =>
  role === null ? NO_TASKS : { ...NO_TASKS, [role]: new Map([['0', new Set([0])]]) }

/** The role now, the target, another holder and its process; then the next role and state. */
const CASES = [
  ['warmup', 'active', 'active', 'other', 'warmup', 'UNRELEASED'],
  ['standby', 'active', 'active', 'other', 'standby', 'UNRELEASED'],
  ['warmup', 'active', 'standby', 'other', 'active', 'STABLE'],
  ['warmup', 'standby', 'active', 'other', 'standby', 'STABLE'],
  ['standby', 'warmup', 'active', 'other', 'warmup', 'STABLE'],
  ['active', 'standby', 'warmup', 'other', 'standby', 'UNREVOKED'],
  ['active', 'warmup', 'standby', 'other', null, 'UNREVOKED'],
  ['warmup', null, 'active', 'other', null, 'UNREVOKED'],
  [null, 'warmup', 'active', 'other', 'warmup', 'STABLE'],
  [null, 'warmup', 'active', 'same', null, 'UNRELEASED'],
  [null, 'standby', 'standby', 'same', null, 'UNRELEASED'],
  [null, 'active', 'warmup', 'same', null, 'UNRELEASED'],
] as const

for (const [now, wanted, held, process, next, state] of CASES) {
  test(`from ${now} to ${wanted} while the task is ${held} in the ${process} process: ${next}, ${state}`, () => {
    const holders = new TaskHolders()
    holders.add(as(now), 'same')
    holders.add(as(held), process)
    const current = { ...UNASSIGNED, epoch: 2, assigned: as(now), activeSince: activeEpochs([as(now)], () => 2) }
    const result = reconcile({ current, processId: 'same', target: as(wanted), targetEpoch: 3, owned: null, holders })
    assert.deepEqual([result.assigned, result.state], [as(next), MemberState[state]])
    assert.equal(result.epoch, state === 'UNREVOKED' ? 2 : 3)
  })
}

test('a member in a state of a newer release must give up all tasks', () => {
  const current = { ...UNASSIGNED, state: 9 }
  const input = { current, processId: 'p', target: as('active'), targetEpoch: 3, holders: new TaskHolders() }
  assert.throws(() => reconcile({ ...input, owned: as('active') }), { code: ErrorCode.FENCED_MEMBER_EPOCH })
  assert.equal(reconcile({ ...input, owned: NO_TASKS }).state, MemberState.STABLE)
})
