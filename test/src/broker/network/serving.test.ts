import assert from 'node:assert/strict'
import { test } from 'node:test'
import { AddressOverrides } from '#src/broker/network/address-overrides.js'
import { buildLimits, withinMemory } from '#src/broker/network/serving.js'
import type { BrokerPorts } from '#src/broker/ports.js'
import { loadConfig } from '#src/cli/node/load-config.js'
import type { BrokerConfig } from '#src/config/broker-config.js'
import { describeBroker } from '#src/config/describe.js'
import { FakeNetwork } from '../../../support/network/fake-network.js'
import { keepingLogger } from '../../../support/quiet-logger.js'

const MIB = 1048576

function configOf(override: Readonly<Record<string, string>> = {}): BrokerConfig {
  const loaded = loadConfig(undefined, { override })
  assert.ok(loaded.ok)
  return loaded.config
}

const overrides = new AddressOverrides(new FakeNetwork())

test('a request that fits into memory is admitted, whatever its size', () => {
  const logger = keepingLogger()
  const config = configOf()
  const admitted = withinMemory(config, { requestBytesMax: 256 * MIB, logger } as unknown as BrokerPorts)
  assert.equal(buildLimits(admitted, overrides).requestBytesMax, 100 * MIB)
  assert.deepEqual(logger.lines, [])
})

test('a limit that memory makes necessary is logged once, and DescribeConfigs reports it', () => {
  const logger = keepingLogger()
  const config = configOf({ 'socket.request.max.bytes': '1073741824' })
  const admitted = withinMemory(config, { requestBytesMax: 256 * MIB, logger } as unknown as BrokerPorts)
  assert.equal(buildLimits(admitted, overrides).requestBytesMax, 256 * MIB)
  assert.match(logger.lines[0]!.message, /socket\.request\.max\.bytes is lowered from 1073741824 to 268435456/)
  const question = { keys: ['socket.request.max.bytes'], includeSynonyms: true, includeDocumentation: false }
  assert.deepEqual(
    describeBroker(admitted, question).map(({ value }) => value),
    ['268435456'],
  )
})

test('queued.max.requests and queued.max.request.bytes reach the server', () => {
  const usual = buildLimits(configOf(), overrides)
  assert.deepEqual([usual.queuedRequestsMax, usual.queuedBytesMax], [500, Infinity])
  const limits = buildLimits(
    configOf({ 'queued.max.requests': '7', 'queued.max.request.bytes': '200000000' }),
    overrides,
  )
  assert.deepEqual([limits.queuedRequestsMax, limits.queuedBytesMax], [7, 200_000_000])
})
