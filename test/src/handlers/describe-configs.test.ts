import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { DescribeConfigs } from '#protocol/messages/describe-configs.js'
import { LONG_MAX_TEXT } from '#src/config/option.js'
import { describeConfigs } from '#src/handlers/describe-configs.js'
import { kafkaConfigNames } from '../config/recorded.js'
import { call, TestCluster } from './admin-support.js'

const levels = new Map([['root', 'INFO']])
const loggers = { levels: () => levels, setLevel: () => {} }

function begin(isDataTemporary = false) {
  const cluster = new TestCluster()
  cluster.createTopic('t', 1, { 'retention.ms': '5' })
  const services = { brokerId: 1, metadata: cluster, config: cluster.config, loggers, isDataTemporary }
  return async (resources: readonly (readonly [number, string, ...string[]])[], more = {}, apiVersion = 4) => {
    const request = {
      resources: resources.map(([resourceType, resourceName, ...keys]) => {
        return { resourceType, resourceName, configurationKeys: keys.length === 0 ? null : keys }
      }),
      ...more,
    }
    const { results } = await call(DescribeConfigs, describeConfigs, services, request, { apiVersion })
    return results
  }
}

test('an option has its source, and on request synonyms and documentation', async () => {
  const ask = begin()
  const option = {
    name: 'retention.ms',
    value: '5',
    readOnly: false,
    configSource: 1,
    isSensitive: false,
    synonyms: [],
    configType: 5,
    documentation: null,
  }
  const [plain] = await ask([[2, 't', 'retention.ms']])
  assert.deepEqual(plain, { errorCode: 0, errorMessage: '', resourceType: 2, resourceName: 't', configs: [option] })
  const [rich] = await ask([[2, 't', 'retention.ms']], { includeSynonyms: true, includeDocumentation: true })
  assert.deepEqual(rich!.configs[0]!.synonyms[0], { name: 'retention.ms', value: '5', source: 1 })
  assert.match(rich!.configs[0]!.documentation!, /\w+/)
})

test('every resource type has options', async () => {
  const resources = [
    [2, 't'],
    [4, '1'],
    [4, ''],
    [8, '1'],
    [16, 'm'],
    [32, 'g'],
  ] as const
  const results = await begin()(resources)
  assert.deepEqual(
    results.map(result => [result.resourceType, result.errorCode, result.errorMessage]),
    resources.map(([type]) => [type, 0, '']),
  )
  const names = results.map(({ configs }) => configs.map(({ name }) => name).sort())
  const [topic, broker, clusterDefault, logger, clientMetrics, group] = names
  assert.deepEqual(topic, kafkaConfigNames('topic'))
  assert.deepEqual(broker, kafkaConfigNames('broker'))
  assert.deepEqual(clusterDefault, [])
  assert.deepEqual(logger, ['root'])
  assert.deepEqual(clientMetrics, kafkaConfigNames('client-metrics'))
  assert.deepEqual(group, kafkaConfigNames('group'))

  assert.deepEqual(results[3]!.configs[0], {
    name: 'root',
    value: 'INFO',
    readOnly: false,
    configSource: 6,
    isSensitive: false,
    synonyms: [],
    configType: 0,
    documentation: '',
  })
})

test('an empty list of keys requests all options, an unknown key none', async () => {
  const ask = begin()
  assert.equal((await ask([[2, 't', 'nope']]))[0]!.configs.length, 0)
})

test('errors are those of Kafka', async () => {
  const illegal =
    "Topic name is invalid: 'a b' contains one or more characters other than ASCII alphanumerics, '.', '_' and '-'"
  const cases: readonly (readonly [number, string, number, string])[] = [
    [2, 'nope', 3, ''],
    [2, 'a b', 17, illegal],
    [2, '', 17, 'Topic name is invalid: the empty string is not allowed'],
    [4, '2', 42, 'Unexpected broker id, expected 1 or empty string, but received 2'],
    [4, 'x', 42, 'Broker id must be an integer, but it is: x'],
    [8, '', 42, 'Broker id must not be empty'],
    [8, '2', 42, 'Unexpected broker id, expected 1 but received 2'],
    [16, '', 42, 'Client metrics subscription name must not be empty'],
    [32, '', 42, 'Group name must not be empty'],
  ]
  const results = await begin()(cases.map(([type, name]) => [type, name] as const))
  assert.deepEqual(
    results.map(({ resourceType, resourceName, errorCode, errorMessage }) => [
      resourceType,
      resourceName,
      errorCode,
      errorMessage,
    ]),
    cases.map(each => [...each]),
  )
})

test('one unknown resource type makes the whole request invalid', async () => {
  await assert.rejects(
    begin()([
      [2, 't'],
      [64, 'g'],
    ]),
    { code: 42, message: /^This most likely occurs because of/ },
  )
})

test('every version can be encoded', async () => {
  for (let version = 1; version <= 4; version++) {
    const [result] = await begin()([[2, 't', 'retention.ms']], {}, version)
    assert.equal(result!.configs[0]!.configSource, 1)
  }
})

test('a resource that is named twice is described twice, each time with the keys of that mention', async () => {
  const results = await begin()([
    [2, 't', 'retention.ms'],
    [4, '', 'x'],
    [2, 't', 'cleanup.policy', 'retention.ms'],
    [2, 't', 'retention.ms'],
  ])
  assert.deepEqual(
    results.map(({ resourceName, configs }) => [resourceName, configs.map(({ name }) => name).sort()]),
    [
      ['t', ['retention.ms']],
      ['', []],
      ['t', ['cleanup.policy', 'retention.ms']],
      ['t', ['retention.ms']],
    ],
  )
})

test('a hundred mentions of the whole broker are described, a hundred thousand are refused', async () => {
  const ask = begin()
  const mentions = (count: number) => Array.from({ length: count }, () => [4, '1'] as const)
  assert.equal((await ask(mentions(100), { includeDocumentation: true })).length, 100)
  await assert.rejects(ask(mentions(100_000)), { code: 42, message: /repeats names/ })
})

const groupsOf = (length: number) => Array.from({ length }, (_, i) => [32, `g${i}`] as const)

test('a request may describe 10,000 groups without configs of their own', async () => {
  const results = await begin()(groupsOf(10_000))
  assert.equal(results.filter(({ errorCode }) => errorCode === ErrorCode.NONE).length, 10_000)
  assert.equal(results.at(-1)!.resourceName, 'g9999')
})

test('made-up names of groups cannot cause a huge response', async () => {
  await assert.rejects(begin()(groupsOf(40_000), { includeDocumentation: true }), { code: ErrorCode.INVALID_REQUEST })
})

for (const [data, isTemporary, expected] of [
  ['lasting', false, '1'],
  ['temporary', true, LONG_MAX_TEXT],
] as const) {
  test(`the sync default of ${data} data is described as it applies`, async () => {
    const results = await begin(isTemporary)([
      [4, '1', 'log.flush.interval.messages'],
      [2, 't', 'flush.messages'],
    ])
    for (const { configs } of results) assert.equal(configs[0]!.value, expected)
  })
}

test('the quorum is described as appending without a delay, as it does by default', async () => {
  const [result] = await begin()([[4, '1', 'controller.quorum.append.linger.ms']])
  assert.equal(result!.configs[0]!.value, '0')
})
