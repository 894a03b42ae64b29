import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ACTIVITIES } from './clients.js'
import type { Outcome } from './plan.js'
import { formatWorstCases } from './report.js'

const pause = (ms: number, isOpen = false) => ({ track: '', from: 0, ms, isLate: isOpen, isOpen })

function trial({ ledMs = 1000, commit = pause(100), afterMs = 100, leaders = 0, lost = 0, duplicates = {} }): Outcome {
  const during = Object.fromEntries(ACTIVITIES.map(activity => [`kafkajs ${activity}`, pause(5000)]))
  return {
    probe: { followed: pause(ledMs / 2), led: pause(ledMs) },
    during: { ...during, 'kafkajs commit': commit },
    after: { probe: pause(afterMs) },
    changes: { leaders, isrs: 2, controllers: 0 },
    records: { lost, duplicates },
  } as unknown as Outcome
}

test('the row of a fault has the worst of its trials, and marks a client that was stuck', () => {
  const trials = [
    trial({ ledMs: 9000, commit: pause(3000, true), lost: 1, duplicates: { kafkajs: 2 } }),
    trial({ ledMs: 7000, afterMs: 4000, leaders: 44, duplicates: { probe: 11 } }),
  ]
  const table = formatWorstCases(new Map([['loss', trials]]), ['kafkajs'])
  const [titles, , cells] = table.split('\n').map(line => line.slice(2, -2).split(' | '))
  assert.deepEqual(Object.fromEntries(titles!.map((title, at) => [title, cells![at]])), {
    Fault: 'loss',
    'Probe: follows': '4.5',
    'Probe: leads': '9.0, 7.0',
    kafkajs: '>5.0',
    'After healing': '4.0',
    Changes: '44 / 2 / 0',
    Lost: '1',
    Duplicates: 'probe 11',
  })
})
