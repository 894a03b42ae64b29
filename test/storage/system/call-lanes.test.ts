import assert from 'node:assert/strict'
import { test } from 'node:test'
import { CallLanes } from '#storage/system/call-lanes.js'

interface TestCall {
  readonly name: string
  inPool(done: () => void): void
}

/** Calls are named by their lane and a number. They run until the test ends them. */
function rig() {
  const running = new Map<string, () => void>()
  const state = { workers: 0, starting: 0, check: null as (() => void) | null }
  const lanes = new CallLanes<TestCall>({
    poolShare: 2,
    later: check => (state.check = check),
    startWorker: () => ++state.starting > 0,
  })
  return {
    state,
    running: () => [...running.keys()].join(' '),
    run: (names: string) => {
      for (const name of names.split(' ')) lanes.run({ name, inPool: done => running.set(name, done) }, () => name[0]!)
    },
    end: (name: string) => {
      const done = running.get(name)!
      running.delete(name)
      done()
    },
    /** One interval passes, and the workers that were asked for become ready. */
    tick: () => {
      const { check } = state
      state.check = null
      check?.()
      for (; state.starting > 0; state.starting--, state.workers++) {
        lanes.addWorker({ run: (call, done) => running.set(call.name, () => done(false)) })
      }
    },
  }
}

test('lanes take turns in the pool, and get no workers while they move', () => {
  const { run, end, running, tick, state } = rig()
  run('a1 a2 a3 a4 a5 b1')
  assert.equal(running(), 'a1 a2')
  tick()
  end('a1')
  end('a2')
  assert.equal(running(), 'a3 b1')
  tick()
  end('a3')
  end('b1')
  tick()
  assert.deepEqual([running(), state.workers, state.check], ['a4 a5', 0, null])
})

test('a stalled lane holds two workers at most, and another lane gets its own', () => {
  const { run, end, running, tick, state } = rig()
  run('a1 a2 a3 a4 a5 a6 a7')
  for (let round = 0; round < 20; round++) tick()
  assert.deepEqual([running(), state.workers], ['a1 a2 a3 a4', 2])
  run('b1')
  tick()
  tick()
  end('b1')
  run('c1')
  assert.deepEqual([running(), state.workers], ['a1 a2 a3 a4 c1', 3])
})
