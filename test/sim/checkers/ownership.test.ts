import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type Commit, OwnershipChecker, type Tenure } from './ownership.js'

const ONE_OWNER = /one owner per partition/
const DECREASE = /committed offsets never decrease/

function group() {
  const checker = new OwnershipChecker('g')
  const commit = (tenure: Tenure, outcome: Commit['outcome'] = 'accepted'): number => {
    const sent = checker.willCommit(tenure)
    checker.answered(sent, outcome)
    return sent.offset
  }
  const fetched = (offset: number) => checker.fetched('t-0', offset, checker.floors().get('t-0'))
  return { checker, commit, fetched, a: checker.begin('a', 't-0') }
}

test('a partition has one owner in an epoch', () => {
  const { checker } = group()
  checker.assigned('a', 2, ['t-0'])
  checker.assigned('a', 2, ['t-0', 't-1'])
  checker.assigned('b', 3, ['t-0'])
  assert.throws(() => checker.assigned('b', 2, ['t-1']), ONE_OWNER)
})

test('a commit of the old owner must be refused once the new owner has the partition', () => {
  const { checker, commit, a } = group()
  commit(a)
  commit(checker.begin('b', 't-0'))
  commit(a, 'refused')
  assert.throws(() => commit(a), ONE_OWNER)
})

test('two owners are also found if the old one commits first', () => {
  const { checker, commit, a } = group()
  const b = checker.begin('b', 't-0')
  commit(a)
  assert.throws(() => commit(b), ONE_OWNER)
})

test('a frozen member may get an old assignment or an old response late', () => {
  const { checker, commit, a } = group()
  const early = checker.willCommit(a)
  const b = checker.begin('b', 't-0')
  commit(checker.begin('c', 't-0'), 'refused')
  const newest = commit(b)
  checker.answered(early, 'accepted')
  assert.equal(checker.floors().get('t-0')?.offset, newest)
})

test('an offset must not go back or disappear, but a failed commit may take effect', () => {
  const { commit, fetched, a } = group()
  const first = commit(a)
  fetched(commit(a))
  fetched(commit(a, 'failed'))
  assert.throws(() => fetched(first), DECREASE)
  assert.throws(() => fetched(-1), DECREASE)
})

test('an unanswered commit may overwrite those of its member, but not those of the next owner', () => {
  const { checker, commit, fetched, a } = group()
  const late = commit(a, 'unanswered')
  commit(a)
  fetched(late)
  commit(checker.begin('b', 't-0'))
  assert.throws(() => fetched(late), DECREASE)
})

test('a refused commit and the commit of another partition have no effect', () => {
  const { checker, commit, fetched, a } = group()
  assert.throws(() => fetched(commit(a, 'refused')), /no owner committed/)
  assert.throws(() => fetched(commit(checker.begin('a', 't-1'))), /no owner committed/)
})

test('offsets may be lost in a disaster', () => {
  const { checker, commit, fetched, a } = group()
  commit(a)
  checker.isVoid = true
  assert.doesNotThrow(() => fetched(-1))
})
