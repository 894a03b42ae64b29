import assert from 'node:assert/strict'
import { test } from 'node:test'
import { NO_ASSIGNMENT, type TaskMember } from '#src/coordinator/group/assignors/assignor.js'
import { assignStickyTasks } from '#src/coordinator/group/assignors/sticky-tasks.js'
import { runToEnd } from '#storage/control-flow.js'
import { casesOf, taskHistory } from '../../../../compat/assignors/random-cases.js'
import { CASES, randomOf } from './support.js'

const NONE = { active: NO_ASSIGNMENT, standby: NO_ASSIGNMENT, warmup: NO_ASSIGNMENT }
const TASK = new Map([['0', new Set([0])]])

function member(memberId: string, rest: Partial<TaskMember> = {}): TaskMember {
  return { memberId, processId: memberId, assigned: NONE, ...rest }
}

function assignOneTask(members: readonly TaskMember[]) {
  return runToEnd(
    assignStickyTasks({ members, subtopologies: [{ id: '0', taskCount: 1, stateful: true }], standbyReplicas: 0 }),
  )
}

test('each task is active once and has as many standbys as fit on other processes', t => {
  const random = randomOf(t)
  for (const { group } of casesOf(CASES, () => taskHistory(random))) {
    const targets = runToEnd(assignStickyTasks(group))
    const processCount = new Set(group.members.map(({ processId }) => processId)).size
    for (const { id, taskCount, stateful } of group.subtopologies) {
      for (let partition = 0; partition < taskCount; partition++) {
        const processes = (role: 'active' | 'standby') =>
          group.members
            .filter(({ memberId }) => targets.get(memberId)![role].get(id)?.has(partition))
            .map(({ processId }) => processId)
        const [active, standby] = [processes('active'), processes('standby')]
        assert.equal(active.length, 1)
        assert.equal(standby.length, stateful ? Math.min(group.standbyReplicas, processCount - 1) : 0)
        assert.equal(new Set([...active, ...standby]).size, 1 + standby.length)
      }
    }
  }
})

test('a task prefers its active member, then a standby, then the highest reported offset', () => {
  const members = [
    member('nothing'),
    member('behind', { taskOffsets: new Map([['0', new Map([[0, 5]])]]) }),
    member('ahead', { taskOffsets: new Map([['0', new Map([[0, 9]])]]) }),
    member('standby', { assigned: { ...NONE, standby: TASK } }),
    member('active', { assigned: { ...NONE, active: TASK } }),
  ]
  while (members.length > 0) assert.deepEqual(assignOneTask(members).get(members.pop()!.memberId)!.active, TASK)
})

test('an unchanged target is returned as the same object', () => {
  const target = { ...NONE, active: TASK }
  assert.equal(assignOneTask([member('a', { target })]).get('a'), target)
  assert.deepEqual(assignOneTask([member('a', { target: { ...target, warmup: TASK } })]).get('a'), target)
})

test('a group without members or without a topology gets no tasks', () => {
  assert.equal(assignOneTask([]).size, 0)
  const members = [member('a', { assigned: { ...NONE, active: TASK } })]
  assert.deepEqual(runToEnd(assignStickyTasks({ members, subtopologies: [], standbyReplicas: 1 })).get('a'), NONE)
})
