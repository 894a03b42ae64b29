import assert from 'node:assert/strict'
import { test } from 'node:test'
import { findEarlyDeletions } from '#src/tools/mirror/retention-check.js'
import { Models } from './models.js'

test('records that only the target has deleted are lost, unless its retention explains that', async () => {
  const limited = { 'retention.bytes': '101' }
  const cases: [Record<string, string>, string, { start?: number; cutStart?: number | null; isStopped?: true }?][] = [
    [{}, 't 0 2'],
    [{}, 't 1 2', { start: 1 }],
    [{}, '', { start: 2 }],
    [{}, '', { cutStart: 2 }],
    [{}, '', { cutStart: null }],
    [{}, '', { isStopped: true }],
    [{ 'retention.ms': '900000' }, 't 0 2'],
    [{ 'retention.ms': '899999' }, ''],
    [{ 'retention.ms': '0' }, ''],
    [limited, 't 0 2'],
    [{ 'retention.bytes': '100' }, ''],
    [{ 'retention.bytes': '0' }, ''],
    [{ ...limited, 'cleanup.policy': 'compact,delete' }, ''],
    [{ ...limited, 'remote.storage.enable': 'true' }, ''],
    [{ 'cleanup.policy': 'compact,delete' }, 't 0 2'],
  ]
  const models = new Models('')
  models.source.create('u')
  models.source.log('t').timestamp = models.clock.wallTime() + 10 - 600_000
  for (const topic of ['t', 'u']) models.source.write(topic, 'a b c')
  const { source, target, session, state, pump, logOf } = await models.open()
  await pump()
  const topics = [{ name: 't', partitions: [{ partitionIndex: 0, partitionSize: 100 }] }]
  target.on.DescribeLogDirs = () => ({ errorCode: 0, results: [{ errorCode: 0, topics }] })
  const cut = (topic: string, startOffset: number) => ({
    topic,
    partition: 0,
    startOffset,
    endOffset: 3,
    lateCommits: [],
  })
  target.log('t').start = target.log('u').start = 2
  target.topics.get('u')!.options['retention.ms'] = '0'
  state.cuts.set('u-0', cut('u', 0))
  for (const [options, expected, { start = 0, cutStart = 0, isStopped = false } = {}] of cases) {
    target.topics.get('t')!.options = options
    source.log('t').start = start
    if (cutStart === null) state.cuts.delete('t-0')
    else state.cuts.set('t-0', cut('t', cutStart))
    logOf().requireRecheck()
    if (!isStopped) logOf().passCheck(true)
    const lost = (await findEarlyDeletions(session)).map(one => `${one.topic} ${one.startOffset} ${one.endOffset}`)
    assert.equal(lost.join(), expected, JSON.stringify([options, start, cutStart, isStopped]))
  }
})
