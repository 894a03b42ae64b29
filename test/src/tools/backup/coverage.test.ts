import assert from 'node:assert/strict'
import { test } from 'node:test'
import { covers, findOmissions, wouldHaveTopic } from '#src/tools/backup/coverage.js'
import type { BackupManifest } from '#src/tools/backup/format/manifest.js'
import { LastCopies } from '#src/tools/backup/last-copies.js'
import { isSelected } from '#src/tools/transfer/source/selection.js'
import { SeededRandom, testSeed } from '../../../support/random.js'

const NAMES = ['a', 'b', 'ab', 'ba', 'aa', 'aba', 'acb', 'c', '_schemas', '_x']
const PATTERNS = ['a', 'b', 'ab', '*', 'a*', 'b*', '*b', '*a', 'a*b', 'ab*', '*b*', '_*', '_schemas']
const ALL = { topics: [], exclude: [], without: [] }
const PROBLEM = { problems: [{ kind: 'records-missing' }] }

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

// An exclusion matters only for the patterns that it overlaps. Two wildcards overlap only if their beginnings and their
// ends fit each other.
for (const { excluded, wanted, isCovered } of [
  { excluded: 'logs-*', wanted: 'shop-*', isCovered: true },
  { excluded: 'logs-*', wanted: 'orders', isCovered: true },
  { excluded: 'logs-*', wanted: '*-eu', isCovered: false },
  { excluded: 'logs-*', wanted: 'logs-1', isCovered: false },
  { excluded: 'a*', wanted: 'ab*', isCovered: false },
  { excluded: 'ab*', wanted: 'a*', isCovered: false },
  { excluded: '*z', wanted: '*yz', isCovered: false },
  { excluded: '*yz', wanted: '*z', isCovered: false },
  { excluded: 'az', wanted: 'a*z', isCovered: false },
  { excluded: 'a*', wanted: 'b*', isCovered: true },
  { excluded: '*y', wanted: '*z', isCovered: true },
  { excluded: 'aa', wanted: 'aa*a', isCovered: true },
  { excluded: 'a*', wanted: 'b', isCovered: true },
]) {
  test(`--exclude ${excluded} ${isCovered ? 'covers' : 'does not cover'} --topics ${wanted}`, () => {
    assert.equal(covers({ ...ALL, exclude: [excluded] }, { ...ALL, topics: [wanted] }), isCovered)
  })
}

test('the whole cluster covers a selection without groups, but not the reverse', () => {
  const withoutGroups = { ...ALL, without: ['groups'] }
  assert.equal(covers(ALL, withoutGroups), true)
  assert.equal(covers(withoutGroups, ALL), false)
})

/** Returns a manifest with topic t, whose only partition has the offsets 0 to 9. */
function manifestWith(rest: object = {}, partition: object = {}, topic: object = {}): BackupManifest {
  const partitions = [{ log: 'same', startOffset: 0, endOffset: 10, ...partition }]
  const lists = { groups: [], acls: [], quotas: [], scramUsers: [], problems: [], notes: [] }
  const topics = [{ name: 't', id: 'id', partitions, ...topic }]
  return { id: '1-a', timeMs: 1, clusterId: 'c', clusterTraits: {}, selection: ALL, topics, ...lists, ...rest } as never
}

/** Returns the fields of a manifest that reports one problem. `subject` names its topic or group. */
const problem = (kind: string, subject = {}) => ({ problems: [{ kind, ...subject }] })

for (const { title, backup, wouldHave } of [
  { title: 'it has no problems', backup: {}, wouldHave: true },
  { title: 'its problem cannot hide a topic', backup: problem('records-deleted'), wouldHave: true },
  {
    title: 'its problem names another topic',
    backup: problem('topic-not-copied', { topic: 'other' }),
    wouldHave: true,
  },
  { title: 'its problem names that topic', backup: problem('topic-not-copied', { topic: 'u' }), wouldHave: false },
  { title: 'its problem may concern any topic', backup: problem('other'), wouldHave: false },
  { title: 'it did not select that topic', backup: { selection: { ...ALL, topics: ['t'] } }, wouldHave: false },
]) {
  test(`a backup ${wouldHave ? 'would have had' : 'may have missed'} a topic if ${title}`, () => {
    assert.equal(wouldHaveTopic(manifestWith(backup), 'u'), wouldHave)
  })
}

const NO_TOPICS = { topics: [] }
const ACLS = { acls: [{}] }

for (const { title, newer, older = {}, omissions } of [
  { title: 'does not lack a topic that the cluster has deleted', newer: NO_TOPICS, omissions: [] },
  { title: 'lacks a topic that it was refused', newer: { ...NO_TOPICS, refusedTopics: ['t'] }, omissions: ['topic t'] },
  {
    title: 'lacks a topic that it has excluded',
    newer: { ...NO_TOPICS, selection: { ...ALL, exclude: ['t'] } },
    omissions: ['topic t'],
  },
  {
    title: 'without a selection lacks a topic that is gone without a note',
    newer: { ...NO_TOPICS, isSelectionUnknown: true },
    omissions: ['topic t'],
  },
  {
    title: 'without a selection does not lack a topic whose deletion it notes',
    newer: { ...NO_TOPICS, isSelectionUnknown: true, notes: ["Topic 't' was deleted."] },
    omissions: [],
  },
  {
    title: 'of another cluster lacks nothing if it reaches the same offsets',
    newer: { clusterId: 'new' },
    omissions: [],
  },
  {
    title: 'of another cluster lacks the records of a topic that it does not have',
    newer: { ...NO_TOPICS, clusterId: 'new' },
    omissions: ['records of t in cluster c'],
  },
  { title: 'does not lack ACLs that the cluster has deleted', newer: {}, older: ACLS, omissions: [] },
  { title: 'with a problem lacks the ACLs if it has none', newer: PROBLEM, older: ACLS, omissions: ['the acls'] },
  {
    title: 'with a problem does not lack the ACLs if it has some',
    newer: { ...PROBLEM, ...ACLS },
    older: ACLS,
    omissions: [],
  },
  {
    title: 'lacks only those parts of --without that the older one has',
    newer: { selection: { ...ALL, without: ['acls', 'users'] } },
    older: ACLS,
    omissions: ['the acls'],
  },
]) {
  test(`a newer backup ${title}`, () => {
    assert.deepEqual(findOmissions(manifestWith(newer), manifestWith(older)), omissions)
  })
}

const HIDES_TOPICS = problem('source-hides-topics')
const HIDES_GROUPS = problem('source-hides-groups')
const group = (id: string, ...partitions: number[]) => ({
  id,
  offsets: partitions.map(partition => ({ topic: 't', partition })),
})

// Only the older backup has topic t and group g. A problem of the newer one decides whether they count as deleted.
for (const { title, newer, older = {}, omissions } of [
  {
    title: 'a group is lacking if a problem names it, even an old problem',
    newer: problem('group-not-copied', { group: 'g' }),
    older: problem('group-not-copied', { group: 'g' }),
    omissions: ['group g'],
  },
  {
    title: 'a group counts as deleted if the problem names another group',
    newer: problem('group-not-copied', { group: 'other' }),
    omissions: [],
  },
  {
    title: 'topics and groups count as deleted if the problem is about records',
    newer: problem('records-missing'),
    omissions: [],
  },
  {
    title: 'a group is lacking if the source has begun to hide groups',
    newer: HIDES_GROUPS,
    older: HIDES_TOPICS,
    omissions: ['group g'],
  },
  {
    title: 'a group is lacking if the source hides groups, and the older backup has a problem of an unknown kind',
    newer: HIDES_GROUPS,
    older: problem('other'),
    omissions: ['group g'],
  },
  {
    title: 'a group counts as deleted if the source hides groups from both backups',
    newer: HIDES_GROUPS,
    older: HIDES_GROUPS,
    omissions: [],
  },
  {
    title: 'a group that may be hidden is lacking if one of its offsets is gone',
    newer: HIDES_GROUPS,
    older: { groups: [group('kept', 0, 1)] },
    omissions: ['group kept'],
  },
  {
    title: 'groups are not listed one by one if all of them are lacking',
    newer: { ...HIDES_GROUPS, groups: [] },
    omissions: ['the groups'],
  },
  {
    title: 'a topic is lacking if the source has begun to hide topics',
    newer: HIDES_TOPICS,
    older: HIDES_GROUPS,
    omissions: ['topic t'],
  },
  {
    title: 'a topic counts as deleted if the source hides topics from both backups',
    newer: HIDES_TOPICS,
    older: HIDES_TOPICS,
    omissions: [],
  },
  {
    title: 'a topic is lacking if a problem names it, even if the source hid topics before',
    newer: problem('source-hides-topics', { topic: 't' }),
    older: HIDES_TOPICS,
    omissions: ['topic t'],
  },
  {
    title: 'topics and groups are lacking after a new problem that may concern both',
    newer: problem('other'),
    omissions: ['topic t', 'group g'],
  },
]) {
  test(title, () => {
    const newerManifest = manifestWith({ topics: [], groups: [group('kept', 0)], ...newer })
    const olderManifest = manifestWith({ groups: [group('kept', 0), group('g')], ...older })
    assert.deepEqual(findOmissions(newerManifest, olderManifest), omissions)
  })
}

const STALE = { isStale: true }
const NEW_LOG = { log: 'new' }
const gap = (startOffset: number, endOffset: number) => ({ missing: { startOffset, endOffset } })

for (const { title, newer, older = {}, isLacking } of [
  { title: 'it is shorter but completely copied', newer: { endOffset: 5 }, isLacking: false },
  {
    title: 'it ends at offset 0, which marks it as unread in the old format',
    newer: { endOffset: 0 },
    isLacking: true,
  },
  { title: 'it is stale and shorter', newer: { ...STALE, endOffset: 9 }, isLacking: true },
  {
    title: 'it is stale and the older one is empty',
    newer: { ...STALE, endOffset: 9 },
    older: { startOffset: 10 },
    isLacking: false,
  },
  { title: 'it is stale but has the same log and end', newer: STALE, isLacking: false },
  { title: 'it is stale and has a new log', newer: { ...STALE, ...NEW_LOG }, isLacking: true },
  { title: 'it has a new log and both are stale', newer: { ...STALE, ...NEW_LOG }, older: STALE, isLacking: false },
  {
    title: 'it has a new log with unread records and both are stale',
    newer: { ...STALE, ...NEW_LOG, unread: {} },
    older: STALE,
    isLacking: true,
  },
  { title: 'it has a gap in the same log', newer: gap(2, 4), isLacking: false },
  {
    title: 'its new log has a gap where the older one has records',
    newer: { ...NEW_LOG, ...gap(2, 4) },
    isLacking: true,
  },
  {
    title: 'its new log has a gap after the end of the older one',
    newer: { ...NEW_LOG, ...gap(10, 12) },
    isLacking: false,
  },
  {
    title: 'its new log has the same gap as the older one',
    newer: { ...NEW_LOG, ...gap(2, 4) },
    older: gap(2, 4),
    isLacking: false,
  },
  {
    title: 'the gap in its new log starts earlier',
    newer: { ...NEW_LOG, ...gap(2, 4) },
    older: gap(3, 4),
    isLacking: true,
  },
  {
    title: 'the gap in its new log ends later',
    newer: { ...NEW_LOG, ...gap(2, 4) },
    older: gap(2, 3),
    isLacking: true,
  },
]) {
  test(`in a backup with problems, a partition lacks ${isLacking ? 'records' : 'nothing'} if ${title}`, () => {
    const omissions = findOmissions(manifestWith(PROBLEM, newer), manifestWith({}, older))
    assert.deepEqual(omissions, isLacking ? ['records of t-0'] : [])
  })
}

for (const [subject, newer] of Object.entries({
  'an empty partition of a backup without problems': manifestWith({}, { endOffset: 0 }),
  'an empty partition of a topic that was created again': manifestWith(PROBLEM, { endOffset: 0 }, { id: 'new' }),
  'a partition that the newer topic does not have': manifestWith(PROBLEM, {}, { partitions: [] }),
})) {
  test(`${subject} is no omission`, () => {
    assert.deepEqual(findOmissions(newer, manifestWith()), [])
  })
}

const LATER = { id: '2-a' }
const PARTIAL = { selection: { ...ALL, topics: ['t'] } }

/** Judges two backups, newest first. Returns the id of the successor of the older one, or the reason to keep it. */
function judgeOlder(newer: object, older: object) {
  const copies = new LastCopies()
  const [, verdict] = [manifestWith(newer), manifestWith(older)].map(one => copies.judge({ ...one, key: '' }, one))
  return 'reason' in verdict! ? { reason: verdict.reason } : { successor: verdict!.successor.id }
}

test('a backup is replaced by a later one that has all of it', () => {
  assert.deepEqual(judgeOlder(LATER, {}), { successor: '2-a' })
})

test('a backup with problems is replaced by a later one with problems', () => {
  assert.deepEqual(judgeOlder({ ...LATER, ...PROBLEM }, PROBLEM), { successor: '2-a' })
})

for (const { title, newer, older = {}, reason } of [
  { title: 'has the same sequence number', newer: { id: '1-b' }, reason: 'it is the last one of the whole cluster' },
  {
    title: 'has an earlier time',
    newer: { ...LATER, timeMs: 0 },
    older: PARTIAL,
    reason: 'it is the last one with --topics t',
  },
  {
    title: 'has selected fewer topics',
    newer: { ...LATER, ...PARTIAL },
    reason: 'it is the last one of the whole cluster',
  },
  { title: 'has new problems', newer: { ...LATER, ...PROBLEM }, reason: 'it is the last one without problems' },
  {
    title: 'was refused a topic',
    newer: { ...LATER, topics: [], refusedTopics: ['t'] },
    reason: 'later ones lack topic t',
  },
]) {
  test(`a backup is not replaced by one that ${title}`, () => {
    assert.deepEqual(judgeOlder(newer, older), { reason })
  })
}
