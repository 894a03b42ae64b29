/** What the plan says about records, and what `--yes` permits. */
import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { answering, brokerForFiles } from '../../cli/admin/apply/files.js'

const DAY_MS = 86_400_000
const aged = (days: number) => ({ key: 'k', value: 'x'.repeat(1000), timestamp: Date.now() - days * DAY_MS })

/** The topic `t` has records that are 5, 3 and 0 days old. */
async function withRecords(t: TestContext, config: Record<string, string | boolean> = {}, options = {}) {
  const broker = await brokerForFiles(t, {
    topics: { t: { config }, empty: 1 },
    records: { t: [aged(5), aged(3), aged(0)] },
    ...options,
  })
  const warningsOf = async (text: string, flags = '') => {
    const { stdout, status, stderr } = await broker.run(`apply ${broker.file(text)} --dry-run --json${flags}`)
    assert.equal(status, 4, stderr)
    const warnings: { text: string; losesRecordsOf: string | null }[] = JSON.parse(stdout).changes.flatMap(
      ({ warnings }: never) => warnings,
    )
    return {
      losing: warnings.flatMap(({ losesRecordsOf }) => losesRecordsOf ?? []),
      text: warnings.map(({ text }) => text).join('\n'),
    }
  }
  return { ...broker, warningsOf }
}

const configOf = (topic: string, config: string) => `topics: { ${topic}: { config: { ${config} } } }`

test('a deleted topic is marked with its records and readers, and needs its name after --yes', async t => {
  const { kafka, file, ok, fails } = await withRecords(t)
  await ok('consume t --group billing')
  const prune = `apply ${file("owns: { topics: '*' }\ntopics: {}")} --prune`
  const { stdout } = await fails(`${prune} -y --allow-data-loss empty`, 2, /add --allow-data-loss t$/m)
  assert.match(stdout, /- topic t\n +! DATA LOSS\. Deletes 3 records\. It is read by billing\./)
  assert.equal((await kafka.records('t')).length, 3)
  assert.match((await fails(prune, 1, /nothing/, answering('n'))).stderr, /and lose records of t\?/)
  await ok(`${prune} -y --allow-data-loss t`)
  assert.doesNotMatch(await ok('topics'), /^t /m)
})

for (const [before, after, isLoss, text] of [
  [{}, 'retention.ms: 4d', true, /older than 4 days.*up to 1 record\b/],
  [{}, 'retention.ms: 1d', true, /up to 2 records/],
  [{}, 'retention.ms: 0', true, /up to [23] records/],
  [{}, 'retention.ms: 6d', false, /now none/],
  [{}, 'retention.ms: 8d', false, /^$/],
  [{}, 'retention.ms: -1', false, /^$/],
  [{ 'retention.ms': '-1' }, 'retention.ms: 1d', true, /up to 2 records/],
  [{}, 'retention.bytes: 1KiB', true, /keeps 1\.0 KiB .* deletes up to 2\.\d KiB/],
  [{}, 'retention.bytes: 1MiB', false, /deletes nothing/],
  [{}, 'cleanup.policy: compact', true, /of 3 records, only the last of each key/],
  [{}, 'cleanup.policy: "compact,delete"', true, /only the last of each key/],
  [{ 'cleanup.policy': 'compact' }, 'retention.ms: 1d', false, /^$/],
  [
    { 'cleanup.policy': 'compact', 'min.compaction.lag.ms': '30d' },
    'min.compaction.lag.ms: 0',
    true,
    /An earlier compaction/,
  ],
  [
    { 'cleanup.policy': 'compact', 'min.compaction.lag.ms': '30d' },
    'min.compaction.lag.ms: 4d',
    true,
    /up to 1 record/,
  ],
  [{ 'cleanup.policy': 'compact', 'min.compaction.lag.ms': '30d' }, 'min.compaction.lag.ms: 6d', false, /now none/],
  [{ 'cleanup.policy': 'compact', 'delete.retention.ms': '30d' }, 'delete.retention.ms: 6d', false, /now none/],
  [
    { 'cleanup.policy': 'compact', 'min.compaction.lag.ms': '30d' },
    'min.compaction.lag.ms: 6d, delete.retention.ms: 1h',
    true,
    /Tombstones/,
  ],
  [{ 'cleanup.policy': 'compact' }, 'min.compaction.lag.ms: 1d', false, /^$/],
  [{ 'cleanup.policy': 'compact' }, 'delete.retention.ms: 1h', true, /Tombstones are deleted sooner/],
  [{ 'min.compaction.lag.ms': '30d' }, 'min.compaction.lag.ms: 0, delete.retention.ms: 1h', false, /^$/],
  [{ 'cleanup.policy': 'compact', 'retention.ms': '1d' }, 'cleanup.policy: "compact,delete"', true, /up to 2 records/],
  [{ 'cleanup.policy': 'compact', 'retention.bytes': '1KiB' }, 'cleanup.policy: delete', true, /deletes up to/],
  [{ 'cleanup.policy': 'compact,delete' }, 'cleanup.policy: delete', false, /no longer compacted/],
  [{ 'cleanup.policy': 'compact,delete' }, 'cleanup.policy: compact', false, /new cleanup policy/],
] as const) {
  test(`${after} after ${JSON.stringify(before)} ${isLoss ? 'loses' : 'keeps'} records`, async t => {
    const found = await (await withRecords(t, before)).warningsOf(configOf('t', after))
    assert.deepEqual(found.losing, isLoss ? ['t'] : [])
    assert.match(found.text, text)
  })
}

test('an empty topic loses nothing, and only one with records is marked for more partitions', async t => {
  const { warningsOf } = await withRecords(t)
  assert.deepEqual(
    (await warningsOf(configOf('empty', 'cleanup.policy: "compact,delete", retention.ms: 1s, retention.bytes: 1')))
      .losing,
    [],
  )
  assert.deepEqual(await warningsOf('topics: { empty: 2 }'), { losing: [], text: '' })
  const { losing, text } = await warningsOf('topics: { t: 2 }')
  assert.deepEqual([losing, /has 3 records\. New records of a key/.test(text)], [[], true])
})

test('a pruned config is judged by the default that follows it', async t => {
  const pruned = 'owns: { topics: t }\ntopics: [t]'
  for (const [options, losing] of [
    [{}, []],
    [{ 'log.retention.hours': 48 }, ['t']],
    [{ 'log.retention.minutes': 7300 }, []],
    [{ 'log.retention.minutes': 7100 }, ['t']],
  ] as const) {
    const { warningsOf } = await withRecords(t, { 'retention.ms': '-1' }, { options })
    assert.deepEqual((await warningsOf(pruned, ' --prune')).losing, losing, JSON.stringify(options))
  }
  const { warningsOf } = await withRecords(t, { 'retention.ms': '-1' })
  assert.deepEqual((await warningsOf(`${pruned}\nconfig: { log.retention.ms: 1d }`, ' --prune')).losing, ['t'])
})

test('a cluster-wide retention is judged for each topic that has none of its own', async t => {
  const shorter = 'config: { log.retention.ms: 1d }'
  assert.deepEqual((await (await withRecords(t)).warningsOf(shorter)).losing, ['t'])
  assert.deepEqual((await (await withRecords(t, { 'retention.ms': '7d' })).warningsOf(shorter)).losing, [])
})

test('the cluster gets a shorter retention only when a topic has got its own', async t => {
  const { kafka, file, run, ok } = await withRecords(t)
  kafka.fault({ api: 'IncrementalAlterConfigs', error: 'UNKNOWN_SERVER_ERROR', skip: 2, times: 1 })
  const { stdout, stderr } = await run(
    `apply ${file(`config: { log.retention.ms: 1d }\n${configOf('t', 'retention.ms: 7d')}`)} -y`,
  )
  assert.doesNotMatch(stdout, /DATA LOSS/)
  assert.match(stderr, /Stopped after 0 of 2 changes/)
  assert.doesNotMatch(await ok('configs list --cluster'), /retention/)
  kafka.fault({ api: 'IncrementalAlterConfigs', error: 'UNKNOWN_SERVER_ERROR', skip: 3, times: 1 })
  await run(`apply ${file(`config: { log.retention.ms: 1d }\n${configOf('t', 'retention.ms: 7d')}`)} -y`)
  assert.deepEqual(JSON.parse(await ok('export --json --only config,topics')), {
    topics: { empty: 1, t: { partitions: 1, config: { 'retention.ms': '7d' } } },
  })
})

test('what a stop between two steps would delete counts as a loss', async t => {
  const { warningsOf } = await withRecords(t, { 'retention.ms': '7d' }, { options: { 'log.retention.hours': 24 } })
  const longer = 'owns: { topics: t }\nconfig: { log.retention.ms: 7d }\n'
  assert.deepEqual((await warningsOf(`${longer}topics: [t]`, ' --prune')).losing, [])
  assert.deepEqual((await warningsOf(longer + configOf('t', 'segment.ms: 1h'), ' --prune')).losing, ['t'])
})

test('turning tiered storage off, or limiting its size, loses records', async t => {
  const { warningsOf } = await withRecords(t, { 'remote.storage.enable': true }, { tieredStorage: true })
  assert.deepEqual(
    (await warningsOf(configOf('t', 'remote.storage.enable: false, remote.log.delete.on.disable: true'))).losing,
    ['t'],
  )
  assert.deepEqual((await warningsOf(configOf('t', 'retention.bytes: 1GiB'))).losing, ['t'])
})

test('offsets that cannot be read count as a loss', async t => {
  const { kafka, warningsOf } = await withRecords(t)
  kafka.fault({ api: 'ListOffsets', error: 'NOT_LEADER_OR_FOLLOWER' })
  const { losing, text } = await warningsOf('owns: { topics: empty }\ntopics: {}', ' --prune --timeout 300ms')
  assert.deepEqual([losing, /an unknown number of records/.test(text)], [['empty'], true])
})

test('a pruned config of the cluster is judged by the config of the node below it', async t => {
  for (const [options, losing] of [
    [{}, []],
    [{ 'log.retention.ms': 2 * DAY_MS }, ['t']],
    [{ 'log.retention.hours': 48 }, ['t']],
    [{ 'log.retention.hours': 96 }, []],
    [{ 'log.retention.minutes': 60, 'log.retention.hours': 96 }, ['t']],
  ] as const) {
    const { kafka, ok, warningsOf } = await withRecords(t, {}, { options, records: {} })
    await ok('configs set --cluster log.retention.ms=6d --yes')
    await kafka.produce('t', [aged(3)])
    assert.deepEqual((await warningsOf('owns: { config: log.* }\nconfig: {}', ' --prune')).losing, losing)
  }
})

test('a user who sees only some topics is told what cannot be read, and may raise the retention of all', async t => {
  const acls = [
    ...['team', 'ops'].map(user => ({ user, allow: 'all', topic: 't' })),
    { user: 'ops', allow: ['describe', 'describe-configs'], cluster: true },
  ]
  const { as, file } = await withRecords(
    t,
    { 'retention.ms': '20d' },
    { users: { team: 'secret', ops: 'secret' }, acls },
  )
  const planOf = async (user: string, text: string) =>
    (await as(user).run(`apply ${file(text)} --dry-run --prune`)).stdout
  assert.match(
    await planOf('team', 'owns: { topics: t }\ntopics: [t]'),
    /DATA LOSS\. It gets a broker's default, which/,
  )
  const owns = 'owns: { config: log.* }\n'
  assert.match(await planOf('ops', `${owns}config: { log.retention.ms: 6d }`), /topics that you may not see/)
  assert.match(await planOf('ops', `${owns}config: { log.retention.ms: 60d }`), /^[^!]*1 to change/)
})
