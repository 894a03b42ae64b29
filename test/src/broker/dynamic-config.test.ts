import assert from 'node:assert/strict'
import { test } from 'node:test'
import { DynamicConfig } from '#src/broker/dynamic-config.js'
import type { MetadataDelta } from '#src/metadata/delta.js'
import { type MetadataImage, ResourceType } from '#src/metadata/image.js'
import { keepingLogger } from '../../support/quiet-logger.js'
import { RECORDED_PROPERTIES, started } from '../config/recorded.js'

test("a topic's max.decompressed.message.bytes overrides that of the broker", () => {
  const broker = started({ ...RECORDED_PROPERTIES, 'max.decompressed.message.bytes': '5000' })
  const config = new DynamicConfig(broker, { logger: keepingLogger() }, () => {})
  const overrides = new Map([['max.decompressed.message.bytes', '1000']])
  const of = (type: number, name: string) => (type === ResourceType.TOPIC && name === 'small' ? overrides : new Map())
  config.onMetadata({ configs: [] } as unknown as MetadataDelta, { configs: { of } } as unknown as MetadataImage)
  assert.equal(config.ofTopic('small').maxDecompressedMessageBytes, 1000)
  assert.equal(config.ofTopic('other').maxDecompressedMessageBytes, 5000)
  assert.equal(config.ofTopic('other'), config.ofTopic('another'), 'one object for all topics without options')
})

test('temporary data waits for no sync, even if its topic sets flush.messages', () => {
  const overrides = new Map([['flush.messages', '1']])
  const of = (type: number, name: string) => (type === ResourceType.TOPIC && name === 'own' ? overrides : new Map())
  for (const isDataTemporary of [false, true]) {
    const config = new DynamicConfig(
      started(RECORDED_PROPERTIES),
      { logger: keepingLogger(), isDataTemporary },
      () => {},
    )
    config.onMetadata({ configs: [] } as unknown as MetadataDelta, { configs: { of } } as unknown as MetadataImage)
    for (const topic of ['own', 'other', '__consumer_offsets'])
      assert.equal(config.ofTopic(topic).flushMessages, isDataTemporary ? Infinity : 1, topic)
  }
})

test('a dynamic option with an unknown name is logged with the closest name', () => {
  const logger = keepingLogger()
  const own = new Map([['sasl.enabled.mechanism', 'PLAIN']])
  const image = { configs: { of: (_: number, name: string) => (name === '' ? new Map() : own) } }
  const delta = { configs: [{ type: ResourceType.BROKER, name: '1' }] }
  new DynamicConfig(started(RECORDED_PROPERTIES), { logger }, () => {}).onMetadata(
    delta as unknown as MetadataDelta,
    image as unknown as MetadataImage,
  )
  assert.match(logger.lines[0]!.message, /is not known and is ignored; did you mean sasl.enabled.mechanisms\?/)
})

test('a warning about a dynamic option is logged once, and again only if the option was removed in between', () => {
  const logger = keepingLogger()
  const config = new DynamicConfig(started(RECORDED_PROPERTIES), { logger }, () => {})
  const countAfter = (options: Record<string, string>) => {
    const own = new Map(Object.entries(options))
    const image = { configs: { of: (_: number, name: string) => (name === '1' ? own : new Map()) } }
    const delta = { configs: [{ type: ResourceType.BROKER, name: '1' }] }
    config.onMetadata(delta as unknown as MetadataDelta, image as unknown as MetadataImage)
    return logger.lines.splice(0).length
  }
  const useless = { 'background.threads': '12', 'super.users': 'User:a' }
  assert.deepEqual([useless, { ...useless, 'log.cleaner.backoff.ms': '2' }, {}, useless].map(countAfter), [2, 0, 0, 2])
})
