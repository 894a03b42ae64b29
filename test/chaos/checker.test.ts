import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { TransactionEvent } from '../sim/checkers/transactions.js'
import { checkHistory, type Violation } from './checker.js'
import type { ChaosEvent } from './history.js'

const IDEMPOTENT = { idempotent: true, acks: -1, once: false } as const
const AT_LEAST_ONCE = { idempotent: false, acks: -1, once: false } as const
const LEADER_ONLY = { idempotent: false, acks: 1, once: true } as const
const UNACKNOWLEDGED = { idempotent: false, acks: 0, once: true } as const

/** What the partition t-0 holds in a history without faults. */
const LOG = ['i:0', 'i:1', 'a:0', 'i:2', 'o:0', 'a:0', 'n:0', 'i:3']

function writers(): ChaosEvent[] {
  return [
    { e: 'writer', w: 'i', topic: 't', p: 0, ...IDEMPOTENT },
    { e: 'writer', w: 'a', topic: 't', p: 0, ...AT_LEAST_ONCE },
    { e: 'writer', w: 'o', topic: 't', p: 0, ...LEADER_ONLY },
    { e: 'writer', w: 'n', topic: 't', p: 0, ...UNACKNOWLEDGED },
    { e: 'send', w: 'i', n: 3, at: 1 },
    { e: 'send', w: 'a', n: 0, at: 1 },
    { e: 'send', w: 'o', n: 0, at: 1 },
    { e: 'send', w: 'n', n: 0, at: 1 },
  ]
}

function acknowledgements(): ChaosEvent[] {
  return [
    { e: 'ack', w: 'i', from: 0, count: 2, offset: 0, at: 2 },
    { e: 'ack', w: 'i', from: 2, count: 1, offset: -1, at: 2 },
    { e: 'ack', w: 'a', from: 0, count: 1, offset: 5, at: 2 },
    { e: 'ack', w: 'o', from: 0, count: 1, offset: 4, at: 2 },
    { e: 'ack', w: 'i', from: 3, count: 1, offset: 7, at: 2 },
  ]
}

function whole(values: readonly string[], reader = 'whole-1'): ChaosEvent[] {
  return [
    { e: 'read', r: reader, topic: 't', p: 0, offset: 0, values },
    { e: 'whole', r: reader, topic: 't', p: 0, start: 0, end: values.length },
  ]
}

function history(values: readonly string[], ...more: ChaosEvent[]): ChaosEvent[] {
  return [...writers(), ...acknowledgements(), ...more, ...whole(values)]
}

function without(value: string): string[] {
  return LOG.filter(found => found !== value)
}

function kinds(violations: readonly Violation[]): string[] {
  return [...new Set(violations.map(({ kind }) => kind))].sort()
}

const commit = (id: string, offset: number): ChaosEvent => ({ e: 'commit', id, group: 'g', topic: 't', p: 0, offset })
const committed = (id: string): ChaosEvent => ({ e: 'committed', id })
const fetching = (id: string): ChaosEvent => ({ e: 'fetching', id, group: 'g', topic: 't', p: 0 })
const fetched = (id: string, offset: number): ChaosEvent => ({ e: 'fetched', id, offset })
const groupRead = (offset: number, values: readonly string[]): ChaosEvent => {
  return { e: 'read', r: 'member', group: 'g', topic: 't', p: 0, offset, values }
}

test('a correct history passes, including a duplicate of a producer without idempotence', () => {
  assert.deepEqual(checkHistory(history(LOG)), [])
})

test('records without an acknowledgement, or with acks=1, may be missing', () => {
  const values = ['i:0', 'i:1', 'a:0', 'i:2']
  const events = [...writers(), { e: 'ack', w: 'o', from: 0, count: 1, offset: 4, at: 2 } as const, ...whole(values)]
  assert.deepEqual(checkHistory(events), [])
})

test('an acknowledged record beyond the end of the log is lost', () => {
  const violations = checkHistory(history(without('i:3')))
  assert.deepEqual(kinds(violations), ['lost'])
  assert.match(violations[0]?.text ?? '', /t-0: i:3 was acknowledged at 7, where whole-1 found nothing/)
})

test('an acknowledged record that was replaced by another one is changed and lost', () => {
  const values = LOG.with(5, 'o:0').with(4, 'a:0')
  assert.deepEqual(kinds(checkHistory(history(values))), ['changed'])
  assert.deepEqual(kinds(checkHistory(history([...LOG.slice(0, 7), 'n:0']))), ['changed', 'duplicated', 'lost'])
})

test('a missing record that was acknowledged without an offset is lost', () => {
  assert.deepEqual(kinds(checkHistory(history(LOG.with(3, 'a:0')))), ['lost'])
})

test('a missing record that a consumer has read is lost, whatever its acks', () => {
  const read: ChaosEvent = { e: 'read', r: 'tail', topic: 't', p: 0, offset: 6, values: ['n:0', 'i:3', 'o:0'] }
  const violations = checkHistory([...writers(), read, ...whole([...LOG.slice(0, 4), 'a:0', 'a:0', 'n:0', 'i:3'])])
  assert.deepEqual(kinds(violations), ['lost'])
})

test('two copies of a record from an idempotent producer are a duplicate', () => {
  assert.deepEqual(kinds(checkHistory(history([...LOG, 'i:3']))), ['duplicated'])
})

test('two copies of a record that was sent once are a duplicate', () => {
  assert.deepEqual(kinds(checkHistory(history([...LOG, 'n:0']))), ['duplicated'])
})

test('records of an idempotent producer must be in order', () => {
  const acknowledged: ChaosEvent = { e: 'ack', w: 'i', from: 3, count: 1, offset: 2, at: 2 }
  const values = ['i:0', 'i:1', 'i:3', 'i:2']
  assert.deepEqual(kinds(checkHistory([...writers(), acknowledged, ...whole(values)])), ['reordered'])
})

test('different records at one offset are a violation', () => {
  const other: ChaosEvent = { e: 'read', r: 'tail', topic: 't', p: 0, offset: 6, values: ['o:0'] }
  assert.ok(kinds(checkHistory(history(LOG, other))).includes('changed'))
})

test('different replicas are found', () => {
  const events = [...history(LOG), ...whole(LOG.with(6, 'a:0'), 'whole-2')]
  assert.ok(kinds(checkHistory(events)).includes('changed'))
  assert.deepEqual(kinds(checkHistory([...history(LOG), ...whole(LOG.slice(0, 7), 'whole-2')])), ['lost'])
})

test('records that nobody sent to the partition are unexpected', () => {
  assert.deepEqual(kinds(checkHistory(history([...LOG, 'i:4']))), ['unexpected'])
  assert.deepEqual(kinds(checkHistory(history([...LOG, 'stranger']))), ['unexpected'])
  const elsewhere: ChaosEvent = { e: 'read', r: 'tail', topic: 't', p: 1, offset: 0, values: ['i:0'] }
  assert.deepEqual(kinds(checkHistory(history(LOG, elsewhere))), ['unexpected'])
})

test('a committed offset below an acknowledged one is a violation', () => {
  const before = [groupRead(0, LOG.slice(0, 4)), commit('1', 4), committed('1')]
  assert.deepEqual(checkHistory(history(LOG, ...before, fetching('2'), fetched('2', 4))), [])
  assert.deepEqual(kinds(checkHistory(history(LOG, ...before, fetching('2'), fetched('2', 3)))), ['decreased'])
  assert.deepEqual(kinds(checkHistory(history(LOG, ...before, fetching('2'), fetched('2', -1)))), ['decreased'])
})

test('a lower commit acknowledged after a higher one is a violation', () => {
  const events = [groupRead(0, LOG.slice(0, 4)), commit('1', 4), committed('1'), commit('2', 2), committed('2')]
  assert.deepEqual(kinds(checkHistory(history(LOG, ...events))), ['decreased'])
})

test('a response may be older than a commit acknowledged in the meantime', () => {
  const events = [groupRead(0, LOG.slice(0, 4)), commit('1', 2), committed('1'), fetching('2'), commit('3', 4)]
  assert.deepEqual(checkHistory(history(LOG, ...events, committed('3'), fetched('2', 2))), [])
})

test('a commit without a response may take effect later', () => {
  const events = [groupRead(0, LOG.slice(0, 4)), commit('1', 2), commit('2', 4), committed('2'), fetching('3')]
  assert.deepEqual(checkHistory(history(LOG, ...events, fetched('3', 2))), [])
})

test('an offset that nobody committed is a violation', () => {
  const events = [groupRead(0, LOG.slice(0, 4)), commit('1', 4), committed('1'), fetching('2'), fetched('2', 5)]
  assert.deepEqual(kinds(checkHistory(history(LOG, ...events))), ['decreased'])
})

test('records that no member of a group has read below its committed offset are skipped', () => {
  const events = [groupRead(0, LOG.slice(0, 2)), groupRead(3, LOG.slice(3, 6)), commit('1', 6), committed('1')]
  assert.deepEqual(kinds(checkHistory(history(LOG, ...events))), ['skipped'])
  assert.deepEqual(checkHistory(history(LOG, ...events, groupRead(1, LOG.slice(1, 4)))), [])
})

test('a group that processes records in transactions must do so exactly once', () => {
  const processing = (event: TransactionEvent): ChaosEvent => ({ e: 'processing', group: 'g', event })
  const begun = processing({ e: 'transaction', t: 'a', values: { 'o-0': ['a/0 i:0'] }, offsets: { 't-0': 1 } })
  const end = [processing({ e: 'committing', t: 'a' }), processing({ e: 'transactionCommitted', t: 'a' })]
  const processed = (...outputs: readonly [number, string][]): ChaosEvent => {
    return { e: 'processed', group: 'g', inputs: { 't-0': [[0, 'i:0']] }, outputs: { 'o-0': outputs } }
  }
  assert.deepEqual(checkHistory(history(LOG, begun, ...end, processed([0, 'a/0 i:0']))), [])
  assert.deepEqual(kinds(checkHistory(history(LOG, begun, ...end, processed()))), ['transaction'])
  assert.deepEqual(kinds(checkHistory(history(LOG, begun, processed()))), ['transaction'])
  const early = processing({ e: 'stable', partition: 'o-0', from: 0, to: 1, records: [[0, 'a/0 i:0']] })
  assert.deepEqual(kinds(checkHistory(history(LOG, begun, early, ...end))), ['transaction'])
})

test('a missing change that an administrator made is a violation', () => {
  const made: ChaosEvent[] = [
    { e: 'creating', topic: 'made', partitions: 2 },
    { e: 'created', topic: 'made', partitions: 2 },
    { e: 'deleting', topic: 'old' },
    { e: 'deleted', topic: 'old' },
    { e: 'creating', topic: 'in doubt', partitions: 1 },
    { e: 'configured', topic: 'made', name: 'retention.ms', value: '1' },
    { e: 'configuring', topic: 'made', name: 'retention.ms', value: '2' },
  ]
  const there = (topics: Record<string, number>, value = '1'): ChaosEvent[] => [
    { e: 'topics', topics },
    { e: 'config', topic: 'made', name: 'retention.ms', value },
  ]
  assert.deepEqual(checkHistory(history(LOG, ...made, ...there({ made: 2 }))), [])
  assert.deepEqual(checkHistory(history(LOG, ...made, ...there({ made: 3, 'in doubt': 1 }, '2'))), [])
  for (const wrong of [there({}), there({ made: 1 }), there({ made: 2, old: 1 }), there({ made: 2 }, '0')]) {
    assert.deepEqual(kinds(checkHistory(history(LOG, ...made, ...wrong))), ['admin'])
  }
})

test('an error noticed by a client is a violation', () => {
  assert.deepEqual(kinds(checkHistory(history(LOG, { e: 'wrong', what: 'a node ended by itself' }))), ['wrong'])
})

test('only the first twenty violations of a kind are printed', () => {
  const values = Array.from({ length: 100 }, (_, i) => `stranger:${i}`)
  const violations = checkHistory([...writers(), ...whole(values)])
  assert.equal(violations.length, 21)
})

test('replaced clients are reported, and the third one is a violation', () => {
  const lost: ChaosEvent = { e: 'replaced', client: 'member-1', why: 'it knows no broker' }
  assert.deepEqual(kinds(checkHistory(history(LOG, lost, lost))), [])
  assert.deepEqual(kinds(checkHistory(history(LOG, lost, lost, lost))), ['wrong'])
})
