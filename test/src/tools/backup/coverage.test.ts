import assert from 'node:assert/strict'
import { test } from 'node:test'
import { covers, findOmissions, wouldHaveTopic } from '#src/tools/backup/coverage.js'
import type { BackupManifest } from '#src/tools/backup/format/manifest.js'
import { LastCopies } from '#src/tools/backup/last-copies.js'
import { isSelected } from '#src/tools/transfer/source/selection.js'
import { SeededRandom, testSeed } from '../../../support/random.js'

const NAMES = ['a', 'b', 'ab', 'ba', 'aa', 'aba', 'acb', 'c', '_schemas', '_x']
const PATTERNS = ['a', 'b', 'ab', '*', 'a*', 'b*', '*b', '*a', 'a*b', 'ab*', '*b*', '_*', '_schemas']

test('covering is reflexive and transitive, and implies having all topics', () => {
  const seed = testSeed()
  const random = new SeededRandom(seed)
  const patterns = () => Array.from({ length: random.below(3) }, () => random.pick(PATTERNS))
  const all = Array.from({ length: 40 }, () => ({ topics: patterns(), exclude: patterns(), without: [] }))
  for (const wide of all) {
    assert.ok(covers(wide, wide), `SEED=${seed}`)
    for (const narrow of all.filter(one => covers(wide, one))) {
      assert.ok(
        all.every(third => !covers(narrow, third) || covers(wide, third)),
        `SEED=${seed}`,
      )
      assert.deepEqual(
        NAMES.filter(name => isSelected(narrow, name) && !isSelected(wide, name)),
        [],
        `SEED=${seed}`,
      )
    }
  }
})

test('an exclusion matters only for the patterns that it overlaps', () => {
  const wide = { topics: [], exclude: ['logs-*'], without: [] }
  const results = ['shop-*', 'orders', '*-eu', 'logs-1'].map(one =>
    covers(wide, { ...wide, topics: [one], exclude: [] }),
  )
  assert.deepEqual(results, [true, true, false, false])
})

test('two wildcards overlap only if their beginnings and their ends fit each other', () => {
  const overlaps = (text: string) => {
    const [excluded, wanted] = text.split(' ')
    return !covers({ ...ALL, exclude: [excluded!] }, { ...ALL, topics: [wanted!] })
  }
  const overlapping = ['a* ab*', 'ab* a*', '*z *yz', '*yz *z', 'az a*z']
  assert.deepEqual([...overlapping, 'a* b*', '*y *z', 'aa aa*a', 'a* b'].filter(overlaps), overlapping)
  const without = { ...ALL, without: ['groups'] }
  assert.deepEqual([covers(ALL, without), covers(without, ALL)], [true, false])
})

const ALL = { topics: [], exclude: [], without: [] }
const PROBLEM = { problems: ['loss'] }

/** Returns a manifest with topic t, whose only partition has the offsets 0 to 9. */
function manifestWith(rest: object = {}, partition: object = {}, topic: object = {}): BackupManifest {
  const partitions = [{ log: 'same', startOffset: 0, endOffset: 10, ...partition }]
  const lists = { groups: [], acls: [], quotas: [], scramUsers: [], problems: [], notes: [] }
  const topics = [{ name: 't', id: 'id', partitions, ...topic }]
  return { id: '1-a', timeMs: 1, clusterId: 'c', selection: ALL, topics, ...lists, ...rest } as never
}

test('a backup would have had a topic unless it did not select it, or a problem may have hidden it', () => {
  const told = (kind: string, topic?: string) => ({ ...PROBLEM, problemDetails: [{ kind, topic }] })
  const yes = [{}, told('records-deleted'), told('topic-not-copied', 'other')]
  const no = [PROBLEM, told('topic-not-copied', 'u'), told('other'), { selection: { ...ALL, topics: ['t'] } }]
  assert.deepEqual(
    [...yes, ...no].filter(rest => wouldHaveTopic(manifestWith(rest), 'u')),
    yes,
  )
})

test('a newer backup lacks what it has excluded or could not read, but not what the cluster has deleted', () => {
  const [gone, acls] = [{ topics: [] }, { acls: [{}] }]
  for (const [newer, older, expected] of [
    [gone, {}, ''],
    [{ ...gone, refusedTopics: ['t'] }, {}, 'topic t'],
    [{ ...gone, selection: { ...ALL, exclude: ['t'] } }, {}, 'topic t'],
    [{ ...gone, selection: undefined }, {}, 'topic t'],
    [{ ...gone, selection: undefined, notes: ["Topic 't' was deleted."] }, {}, ''],
    [{ clusterId: 'new' }, {}, ''],
    [{ ...gone, clusterId: 'new' }, {}, 'records of t in cluster c'],
    [{}, acls, ''],
    [PROBLEM, acls, 'the acls'],
    [{ ...PROBLEM, ...acls }, acls, ''],
    [{ selection: { ...ALL, without: ['acls', 'users'] } }, acls, 'the acls'],
  ] as const) {
    assert.equal(String(findOmissions(manifestWith(newer), manifestWith(older))), expected, JSON.stringify(newer))
  }
})

test('a topic or a group is not gone if a problem of the newer backup names it, or is new and may concern it', () => {
  const told = (kind: string, subject = {}) => ({ ...PROBLEM, problemDetails: [{ kind, ...subject }] })
  const [hidesTopics, hidesGroups] = [told('source-hides-topics'), told('source-hides-groups')]
  const group = (id: string, ...partitions: number[]) => ({
    id,
    offsets: partitions.map(partition => ({ topic: 't', partition })),
  })
  const omissions = (newer: object, older: object) =>
    findOmissions(
      manifestWith({ topics: [], groups: [group('kept', 0)], ...newer }),
      manifestWith({ groups: [group('kept', 0), group('g')], ...older }),
    )
  for (const [newer, older, expected] of [
    [told('group-not-copied', { group: 'g' }), told('group-not-copied', { group: 'g' }), 'group g'],
    [told('group-not-copied', { group: 'other' }), {}, ''],
    [told('records-missing'), {}, ''],
    [hidesGroups, hidesTopics, 'group g'],
    [hidesGroups, hidesGroups, ''],
    [hidesGroups, { groups: [group('kept', 0, 1)] }, 'group kept'],
    [{ ...hidesGroups, groups: [] }, {}, 'the groups'],
    [hidesTopics, hidesGroups, 'topic t'],
    [hidesTopics, hidesTopics, ''],
    [told('source-hides-topics', { topic: 't' }), hidesTopics, 'topic t'],
    [told('other'), {}, 'topic t,group g'],
  ] as const) {
    assert.equal(String(omissions(newer, older)), expected, JSON.stringify([newer, older]))
  }
})

test('a partition lacks records only if it is incomplete and the older one has more, or may have others', () => {
  const [stale, anew] = [{ isStale: true }, { log: 'new' }]
  const gap = (startOffset: number, endOffset: number) => ({ missing: { startOffset, endOffset } })
  for (const [newer, older, isLacking] of [
    [{ endOffset: 5 }, {}, false],
    [{ endOffset: 0 }, {}, true],
    [{ ...stale, endOffset: 9 }, {}, true],
    [{ ...stale, endOffset: 9 }, { startOffset: 10 }, false],
    [stale, {}, false],
    [{ ...stale, ...anew }, {}, true],
    [{ ...stale, ...anew }, stale, false],
    [{ ...stale, ...anew, unread: {} }, stale, true],
    [gap(2, 4), {}, false],
    [{ ...anew, ...gap(2, 4) }, {}, true],
    [{ ...anew, ...gap(10, 12) }, {}, false],
    [{ ...anew, ...gap(2, 4) }, gap(2, 4), false],
    [{ ...anew, ...gap(2, 4) }, gap(3, 4), true],
    [{ ...anew, ...gap(2, 4) }, gap(2, 3), true],
  ] as const) {
    const omissions = findOmissions(manifestWith(PROBLEM, newer), manifestWith({}, older))
    assert.equal(omissions.length > 0, isLacking, JSON.stringify([newer, older]))
  }
  const others = [manifestWith({}, { endOffset: 0 }), manifestWith(PROBLEM, { endOffset: 0 }, { id: 'new' })]
  for (const newer of [...others, manifestWith(PROBLEM, {}, { partitions: [] })]) {
    assert.deepEqual(findOmissions(newer, manifestWith()), [])
  }
})

test('a backup is replaced only by a later one that has all of it, and no new problems', () => {
  const [later, part] = [{ id: '2-a' }, { selection: { ...ALL, topics: ['t'] } }]
  for (const [newer, older, expected] of [
    [later, {}, '2-a'],
    [{ ...later, ...PROBLEM }, PROBLEM, '2-a'],
    [{ id: '1-b' }, {}, 'it is the last one of the whole cluster'],
    [{ ...later, timeMs: 0 }, part, 'it is the last one with --topics t'],
    [{ ...later, ...part }, {}, 'it is the last one of the whole cluster'],
    [{ ...later, ...PROBLEM }, {}, 'it is the last one without problems'],
    [{ ...later, topics: [], refusedTopics: ['t'] }, {}, 'later ones lack topic t'],
  ] as const) {
    const copies = new LastCopies()
    const [, verdict] = [manifestWith(newer), manifestWith(older)].map(one => copies.judge({ ...one, key: '' }, one))
    assert.equal('reason' in verdict! ? verdict.reason : verdict!.successor.id, expected)
  }
})
