import assert from 'node:assert/strict'
import { test } from 'node:test'
import { followAcls, SettingsFollower } from '#src/tools/mirror/settings-follower.js'
import { Models } from './models.js'

test('the interval of syncs grows with their duration, within bounds', async () => {
  for (const [method, durationMs, intervalMs] of [
    ['syncIfDue', 10, 2000],
    ['syncIfDue', 200, 4000],
    ['syncIfDue', 2000, 30_000],
    ['syncWhileQuiet', 200, 800],
    ['syncWhileQuiet', 2000, 4000],
  ] as const) {
    const { session, topics, clock } = await new Models().open()
    let syncs = 0
    const follower = new SettingsFollower(session, topics, () => clock.pause(durationMs).then(() => void syncs++))
    for (const [ms, count, hasSynced] of [
      [0, 1, true],
      [intervalMs - durationMs - 1, 1, false],
      [1, 2, true],
    ] as const) {
      clock.jump(ms)
      const result = await clock.run<unknown>(follower[method](), durationMs)
      assert.deepEqual([syncs, result ?? hasSynced], [count, hasSynced], `${method} ${durationMs} ${ms}`)
    }
  }
})

test('a sync copies the options of topics, and those of groups and ACLs only if they are wanted', async () => {
  for (const isWanted of [true, false]) {
    const models = new Models('a', {}, { copiesGroups: isWanted, copiesAcls: isWanted })
    const { source, target, session, topics } = await models.open()
    await topics.sync()
    source.topics.get('t')!.options['segment.ms'] = '5000'
    session.problems.delete('hidden')
    await new SettingsFollower(session, topics, () => followAcls(session)).syncIfDue()
    const tasks = [...session.problems].map(([task, problems]) => `${task} ${problems.length}`)
    assert.deepEqual(tasks, [
      'topics 0',
      'topic options 0',
      'retention 0',
      ...(isWanted ? ['group options 0', 'ACLs 1'] : []),
    ])
    assert.equal(target.topics.get('t')!.options['segment.ms'], '5000')
  }
})
