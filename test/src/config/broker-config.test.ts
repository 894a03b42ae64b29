import assert from 'node:assert/strict'
import { test } from 'node:test'
import { RECORDED_PROPERTIES, started } from './recorded.js'

test('values have the types of their options', () => {
  const broker = started({ ...RECORDED_PROPERTIES, 'num.partitions': ' 3 ', 'log.dirs': '/a, /b' })
  const partitions: number = broker.get('num.partitions')
  const dirs: readonly string[] | null = broker.get('log.dirs')
  const creates: boolean = broker.get('auto.create.topics.enable')
  assert.deepEqual([partitions, dirs, creates], [3, ['/a', '/b'], true])
  assert.equal(broker.get('log.flush.interval.messages'), 1)
  assert.equal(broker.get('broker.rack'), null)
  assert.equal(broker.get('broker.id'), 1)
})

test('dynamic options of a broker override those of the cluster, which override the static ones', () => {
  const broker = started({ ...RECORDED_PROPERTIES, 'message.max.bytes': '1000' })
  const cluster = new Map([['message.max.bytes', '2000']])
  const own = new Map([['message.max.bytes', '3000']])
  const maxBytes = (a: ReadonlyMap<string, string>, b: ReadonlyMap<string, string>) =>
    broker.withDynamic(a, b).config.get('message.max.bytes')
  assert.equal(maxBytes(new Map(), new Map()), 1000)
  assert.equal(maxBytes(cluster, new Map()), 2000)
  assert.equal(maxBytes(cluster, own), 3000)
  assert.equal(broker.get('message.max.bytes'), 1000)
})

test('a dynamic value in one unit overrides a static value in another', () => {
  const broker = started({ ...RECORDED_PROPERTIES, 'log.retention.ms': '5', 'log.roll.hours': '2' })
  assert.equal(broker.logRetentionMs, 5)
  assert.equal(broker.logRollMs, 7_200_000)
  const { config } = broker.withDynamic(new Map([['log.roll.ms', '9']]), new Map())
  assert.equal(config.logRollMs, 9)
  assert.equal(config.get('log.roll.hours'), 168)
})

test('the option of a listener applies only to that listener', () => {
  const broker = started({
    ...RECORDED_PROPERTIES,
    'max.connections': '10',
    'listener.name.plaintext.max.connections': '5',
  })
  assert.equal(broker.getForListener('PLAINTEXT', 'max.connections'), 5)
  assert.equal(broker.getForListener('CONTROLLER', 'max.connections'), 10)
  const { config } = broker.withDynamic(new Map(), new Map([['listener.name.plaintext.max.connections', '6']]))
  assert.equal(config.getForListener('PLAINTEXT', 'max.connections'), 6)
})

test('invalid dynamic options are ignored and reported', () => {
  const cluster = new Map([
    ['message.max.bytes', 'many'],
    ['num.partitions', '5'],
    ['listeners', 'PLAINTEXT://:1'],
    ['ssl.keystore.location', '/x'],
    ['log.retention.ms', '7'],
    ['made.up', 'kept'],
  ])
  const applied = started(RECORDED_PROPERTIES).withDynamic(cluster, new Map())
  assert.deepEqual(applied.ignored, [
    'num.partitions is ignored: it cannot change while the broker runs',
    'ssl.keystore.location is ignored: it needs the prefix of a listener',
    'listeners is ignored: it cannot be the same for the whole cluster',
    'message.max.bytes is ignored: Invalid value many for configuration message.max.bytes: Not a number of type INT',
  ])
  assert.deepEqual([...applied.config.clusterConfig.keys()], ['log.retention.ms', 'made.up'])
  assert.equal(applied.config.logRetentionMs, 7)
})

test('a dynamic option that contradicts the others keeps its value, and all others take effect', () => {
  const jaas = 'listener.name.plaintext.plain.sasl.jaas.config'
  const broker = started(RECORDED_PROPERTIES).withDynamic(new Map([['log.retention.ms', '-1']]), new Map()).config
  const cluster = new Map([
    ['max.connections.per.ip', '0'],
    ['log.retention.ms', '0'],
    ['max.connections.per.ip.overrides', '127.0.0.1:5'],
  ])
  const { config, ignored } = broker.withDynamic(cluster, new Map([[jaas, 'new']]))
  assert.deepEqual(
    [config.logRetentionMs, config.get('max.connections.per.ip'), config.effective.get(jaas)],
    [-1, 0, 'new'],
  )
  assert.equal(ignored.length, 1)
  assert.match(ignored[0]!, /change of log.retention.ms is not applied: requirement failed: .* must be unlimited/)
})
