import assert from 'node:assert/strict'
import { test } from 'node:test'
import { inStartOrder, type Job, nextJob } from './schedule.js'

/** Simulates jobs that take exactly their budget. Whenever jobs start, it records the names of all running jobs. */
function rounds(cores: number, jobs: Record<string, Job>): string[] {
  let waiting = inStartOrder(Object.entries(jobs).map(([name, job]) => ({ ...job, name, end: 0 })))
  let running: typeof waiting = []
  const seen: string[] = []
  for (let now = 0; waiting.length > 0; now = Math.min(...running.map(({ end }) => end))) {
    running = running.filter(({ end }) => end > now)
    const before = running.length
    for (let job = nextJob(waiting, running, cores); job; job = nextJob(waiting, running, cores)) {
      running.push({ ...job, end: now + job.budget })
      waiting = waiting.filter(other => other !== job)
    }
    assert(running.length > 0, 'no job can start')
    if (running.length > before) seen.push(running.map(({ name }) => name).join(' '))
  }
  return seen
}

test('the first jobs run one by one in their order, and a job that must be alone has no other beside it', () => {
  const seen = rounds(2, {
    sim: { load: 'background', budget: 9 },
    costs: { load: 'alone', budget: 1 },
    lint: { load: 'first', budget: 1 },
    unit: { load: 'first', budget: 5 },
  })
  assert.deepEqual(seen, ['lint', 'unit', 'costs', 'sim'])
})

test('each core gets one busy job or two that wait, and also one in the background, the longest first', () => {
  const seen = rounds(2, {
    a: { load: 'waits', budget: 3 },
    b: { load: 'waits', budget: 3 },
    c: { load: 'cpu', budget: 4 },
    d: { load: 'cpu', budget: 2 },
    x: { load: 'background', budget: 9 },
    y: { load: 'background', budget: 9 },
    z: { load: 'background', budget: 1 },
    tests: { load: 'all-cpus', budget: 1 },
  })
  assert.deepEqual(seen, ['tests x y', 'x y c a b', 'x y c d', 'z'])
})

test('jobs with fixed ports take turns, and one core is enough for every kind of job', () => {
  const fixed = { load: 'waits', hasFixedPorts: true, budget: 2 } as const
  assert.deepEqual(rounds(4, { a: fixed, b: fixed, c: { load: 'cpu', budget: 1 } }), ['a c', 'b'])
  assert.deepEqual(rounds(1, { a: { load: 'all-cpus', budget: 1 }, b: { load: 'cpu', budget: 1 } }), ['a', 'b'])
})
