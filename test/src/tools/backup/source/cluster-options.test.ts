/**
 * Tests what a backup reads besides records: configs, security settings, groups,
 * absent topics and a schema registry.
 */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { Failure } from '#src/kafka-client/failure.js'
import { ResourceType } from '#src/metadata/image.js'
import type { BackupManifest } from '#src/tools/backup/format/manifest.js'
import { reportAbsentTopics } from '#src/tools/backup/source/absent-topics.js'
import { readClusterOptions } from '#src/tools/backup/source/cluster-options.js'
import { readGroups } from '#src/tools/backup/source/groups.js'
import { readSecurity } from '#src/tools/backup/source/security.js'
import { Report } from '#src/tools/transfer/report.js'
import type { SavedGroup, SavedTopic } from '#src/tools/transfer/saved.js'
import { MemoryStore } from '../../../../support/stores/memory-store.js'
import { ModelCluster } from '../model-cluster.js'
import { savedRecords } from '../saved-records.js'
import { answer, editMetadata, partsOf, refused } from './parts.js'

const { BROKER, GROUP, CLIENT_METRICS } = ResourceType
const { CLUSTER_AUTHORIZATION_FAILED: DENIED, REQUEST_TIMED_OUT: TIMED_OUT, UNSUPPORTED_VERSION: TOO_OLD } = ErrorCode
const FATAL = [new Failure('without a code'), new TypeError('bug')]
const summary = ({ problems, notes }: Report) => [...problems.map(({ kind, text }) => `${kind}: ${text}`), ...notes]
const groupOf = (id: string, type: string, count: number, options = {}) =>
  ({ id, type, options, offsets: Array(count).fill({}) }) as SavedGroup

type Entry = readonly [name: string, value: string | null, configSource: number]

/**
 * Sets up a model cluster. `resources` maps `TYPE NAME` to the configs or the error code of that resource, and `listed`
 * is the response to ListConfigResources.
 */
function clusterWith(resources: Record<string, readonly Entry[] | number>, listed: readonly string[] | Error) {
  const cluster = Object.assign(new ModelCluster(), { isKafka4: true })
  answer<{ resources: { resourceType: number; resourceName: string }[] }>(cluster, 'DescribeConfigs', request => ({
    results: request.resources.map(({ resourceType, resourceName }) => {
      const found = resources[`${resourceType} ${resourceName}`] ?? []
      if (typeof found === 'number') return { resourceName, errorCode: found }
      const configs = found.map(([name, value, configSource]) => ({ name, value, configSource }))
      return { resourceName, errorCode: 0, configs }
    }),
  }))
  answer(cluster, 'ListConfigResources', () => {
    if (listed instanceof Error) throw listed
    const pairs = listed.map(text => text.split(' '))
    return {
      errorCode: 0,
      configResources: pairs.map(([type, name]) => ({ resourceType: +type!, resourceName: name })),
    }
  })
  return async (groups: SavedGroup[] | null = [], previous: SavedGroup[] = []) => {
    const report = new Report()
    const found = await readClusterOptions(cluster.client, groups, { groups: previous } as never, report)
    const texts = found.groups.map(({ id, options }) => `${id}${Object.values(options)}`)
    return { ...found, groups: texts, said: summary(report) }
  }
}

test('the chosen defaults of the first broker that answers are saved, without secrets and states', async () => {
  const read = clusterWith(
    {
      [`${BROKER} 1`]: TIMED_OUT,
      [`${BROKER} 2`]: [
        ['num.partitions', '3', 4],
        ['log.retention.ms', '5', 2],
        ['log.retention.bytes', '-1', 5],
        ['log.dirs', '/data', 4],
        ['log.roll.ms', null, 4],
      ],
      [`${BROKER} `]: [
        ['max.connections', '7', 3],
        ['num.partitions', '1', 5],
        ['ssl.key.password', 'x', 3],
        ['auto.balance.state', 'x', 3],
        ['sick.broker.state', 'x', 3],
      ],
      [`${CLIENT_METRICS} open`]: [['interval.ms', '9', 7]],
      [`${CLIENT_METRICS} closed`]: DENIED,
      [`${GROUP} unborn`]: [['a', '=1', 8]],
    },
    [`${BROKER} 1`, `${CLIENT_METRICS} open`, `${CLIENT_METRICS} closed`, `${GROUP} unborn`],
  )
  assert.deepEqual(await read(null), {
    brokerOptions: { cluster: { 'max.connections': '7' }, node: { 'log.retention.ms': '5', 'num.partitions': '3' } },
    clientMetrics: { open: { 'interval.ms': '9' } },
    groups: [],
    said: ["configs-not-copied: The options of subscription 'closed' cannot be read: CLUSTER_AUTHORIZATION_FAILED."],
  })
})

test('options that stay unreadable are a problem after an outage, and only a note after a refusal', async () => {
  for (const [code, said] of [
    [DENIED, /^The options of client metrics.*,The options of the brokers cannot be read: CLUSTER_AUTH\w+\.$/],
    [TIMED_OUT, /^configs-not-copied: The options of client metrics.*,configs-not-copied: The options of the brokers/],
    [TOO_OLD, /^The options of the brokers cannot be read: UNSUPPORTED_VERSION\.$/],
  ] as const) {
    const found = await clusterWith({ [`${BROKER} `]: code }, refused(code))()
    assert.match(String(found.said), said)
    assert.ok(!('brokerOptions' in found))
  }
  for (const error of FATAL) await assert.rejects(clusterWith({}, error)(), error)
})

test('groups get their options, and keep the previous ones if those are refused', async () => {
  const own: Entry[] = [['a', '=new', 8]]
  const resources = { [`${GROUP} classic`]: own, [`${GROUP} unborn`]: own, [`${GROUP} denied`]: DENIED }
  const groups = [groupOf('classic', 'classic', 1), groupOf('empty', 'consumer', 0), groupOf('plain', 'consumer', 1)]
  const listed = [`${GROUP} unborn`, `${GROUP} denied`]
  const previous = [groupOf('denied', 'classic', 0, { a: '=old' })]
  const problem = "configs-not-copied: The options of group 'denied' cannot be read: CLUSTER_AUTHORIZATION_FAILED."
  const note = 'Some classic or unused groups may have options that this user may not read.'
  const expect = async (names: string[], more: SavedGroup[], before: SavedGroup[], ...expected: string[][]) => {
    const found = await clusterWith(resources, names)([...groups, ...more], before)
    assert.deepEqual([found.groups, found.said], expected)
  }
  await expect([`${BROKER} 1`, ...listed], [], previous, ['classic', 'denied=old', 'plain', 'unborn=new'], [problem])
  // A ListConfigResources response without any broker must be incomplete, so the backup does not rely on it for the
  // list of groups with configs.
  await expect(listed, [], previous, ['classic=new', 'denied=old', 'plain'], [problem])
  await expect([], [groupOf('denied', 'share', 1)], [], ['classic=new', 'denied', 'plain'], [problem])
  const bare = groupOf('denied', 'classic', 1)
  await expect([], [bare], [bare], ['classic=new', 'denied', 'plain'], [note])
  await expect([], [groupOf('denied', 'share', 0)], [], ['classic=new', 'plain'], [note])
})

test('quotas and the names of users are saved, unless they are infinite or unwanted', async () => {
  const cluster = new ModelCluster()
  const values = [1, Infinity].map(value => ({ key: `rate${value}`, value }))
  answer(cluster, 'DescribeClientQuotas', () => ({ errorCode: 0, entries: [{ entity: [], values }] }))
  const results = [{ user: 'ann', credentialInfos: [{ mechanism: 1 }] }]
  answer(cluster, 'DescribeUserScramCredentials', () => ({ errorCode: 0, results }))
  const report = new Report()
  const none = { acls: [], quotas: [], scramUsers: [] }
  assert.deepEqual([await readSecurity(cluster.client, ['quotas', 'users'], report), summary(report)], [none, []])
  assert.deepEqual(await readSecurity(cluster.client, [], report), {
    acls: [],
    quotas: [{ entity: {}, values: { rate1: 1 } }],
    scramUsers: [{ user: 'ann', mechanism: 'SCRAM-SHA-256' }],
  })
  assert.match(String(summary(report)), /^The protocol cannot read SCRAM passwords/)
})

test('unreadable ACLs are a problem, as are refused quotas, and an outage fails the backup', async () => {
  const read = async (api: string, error: Error) => {
    const [cluster, report] = [new ModelCluster(), new Report()]
    answer(cluster, api, () => assert.fail(error))
    await readSecurity(cluster.client, [], report)
    return String(summary(report))
  }
  assert.match(await read('DescribeAcls', refused(TOO_OLD)), /^security-not-copied: The ACLs .*--without acls\.$/)
  assert.match(await read('DescribeClientQuotas', refused(DENIED)), /^security-not-copied: The quotas/)
  assert.match(await read('DescribeClientQuotas', refused(TOO_OLD)), /^security-not-copied: .*--without quotas\.$/)
  assert.match(await read('DescribeUserScramCredentials', refused(TOO_OLD)), /^The names of SCRAM users cannot/)
  for (const error of [...FATAL, refused(TIMED_OUT)]) await assert.rejects(read('DescribeAcls', error), error)
})

test('groups that cannot be listed are a problem, and an unknown error fails the backup', async () => {
  const cluster = new ModelCluster()
  const { partitions, report } = await partsOf(cluster)
  const read = (error: Error) => {
    cluster.before = api => api === 'ListGroups' && assert.fail(error)
    return readGroups(partitions, report)
  }
  assert.deepEqual(await read(refused(DENIED)), { groups: [], isComplete: false })
  assert.match(String(summary(report)), /^groups-not-copied: /)
  for (const error of FATAL) await assert.rejects(read(error), error)
})

test('a topic that a backup lacks is explained: deleted, forbidden, being restored, or never there', async () => {
  const leftOut = (name: string) => `topic-not-copied: Topic '${name}' is left out: TOPIC_AUTHORIZATION_FAILED.`
  const hint = ' To read the schemas from their registry, add --registry URL.'
  const hidden = 'source-hides-topics: Schemas may be missing, because this user may not describe _schemas.'
  for (const [topics, previous, denied, said, returned] of [
    [[], ['saved', 'gone'], [], ["Topic 'gone' was deleted."], []],
    [['saved'], ['gone'], [], [], []],
    [[], ['secret'], ['secret'], [leftOut('secret')], ['secret']],
    [['secret'], [], ['secret'], [leftOut('secret')], ['secret']],
    [['s*', 'x*'], [], ['s*', 'x*'], ["topic-not-copied: No topic that can be saved matches 'x*'."], []],
    [[], ['_schemas'], ['_schemas'], [leftOut('_schemas') + hint], ['_schemas']],
    [[], [], ['_schemas'], [hidden], []],
  ] as const) {
    const cluster = new ModelCluster()
    const { partitions, report } = await partsOf(cluster)
    const isDenied = (name: string) => denied.some(one => one === name)
    editMetadata(cluster, topic => isDenied(topic.name) && (topic.errorCode = ErrorCode.TOPIC_AUTHORIZATION_FAILED))
    const saved = [{ name: 'saved' } as SavedTopic]
    const names = await reportAbsentTopics(partitions, { topics, exclude: [] }, saved, previous, report)
    assert.deepEqual([summary(report), names], [said, returned])
  }
  const cluster = new ModelCluster()
  const { partitions, report } = await partsOf(cluster)
  editMetadata(cluster, topic => topic.name === '_schemas' && (topic.errorCode = ErrorCode.TOPIC_AUTHORIZATION_FAILED))
  partitions.restoring.add('half')
  await reportAbsentTopics(partitions, { topics: [], exclude: [] }, [{ name: '_schemas' } as SavedTopic], [], report)
  assert.deepEqual(summary(report), ["Topic 'half' is left out, because its restore has not finished."])
})

test('a registry without a readable topic is saved through its API, and again only after a change', async () => {
  const [cluster, store] = [new ModelCluster(), new MemoryStore()]
  let config: object | null = null
  let status = 200
  const request = async (_: string, path: string) => {
    if (path.startsWith('/config'))
      return config && !path.includes('GLOBAL') ? { status, body: config } : { status: 404 }
    return { status, body: [] }
  }
  const registry = async () => ({ request }) as never
  const describe = async ({ topics, addedBytes, problems }: BackupManifest) => {
    const records = (await savedRecords(store))['_schemas-0']?.map(text => /Level":"(\w+)/.exec(text)![1])
    return [topics.length, records, addedBytes > 0, problems.map(({ text }) => text.split(':')[0])]
  }
  const next = async (options = {}) => describe(await cluster.backUp(store, { registry, ...options }))
  status = 500
  assert.deepEqual(await next(), [0, undefined, false, ['The schemas are left out']])
  status = 200
  assert.deepEqual(await next(), [1, [], false, []])
  assert.deepEqual(
    store.bucket.keys().filter(key => key.startsWith('data/')),
    [],
  )
  config = { compatibilityLevel: 'FULL' }
  assert.deepEqual(await next(), [1, ['FULL'], true, []])
  assert.deepEqual(await next(), [1, ['FULL'], false, []])
  config = { compatibilityLevel: 'NONE' }
  assert.deepEqual(await next(), [1, ['NONE'], true, []])
  status = 500
  assert.deepEqual(await next(), [1, ['NONE'], false, ['The schemas are those of the previous backup']])
  await assert.rejects(next({ registry: async () => ({ request: () => assert.fail(FATAL[1]) }) }), TypeError)
  assert.deepEqual(await next({ exclude: ['_schemas'], registry: assert.fail }), [0, undefined, false, []])
  cluster.create('_schemas')
  assert.deepEqual(await next({ registry: assert.fail }), [1, [], false, []])
})
