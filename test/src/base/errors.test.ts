import assert from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import {
  ConfigError,
  OperationError,
  RefusedError,
  StartError,
  startBroker,
  startCluster,
  TimeoutError,
} from '#src/index.js'
import { startClusterFor } from '../../support/system/started-nodes.js'

/** A check for `assert.rejects`. The codes are written out in the tests, because they must never change. */
function is(type: new () => Error, code: string, message: RegExp): (error: Error & { code: string }) => boolean {
  return error => {
    assert.ok(error instanceof type, error.stack)
    assert.equal(error.name, type.name)
    assert.equal(error.code, code)
    assert.match(error.message, message)
    return true
  }
}

test('invalid options give a ConfigError, and wrong arguments a TypeError or RangeError', async () => {
  const options = { 'num.partitions': 0 }
  await assert.rejects(startBroker({ options }), is(ConfigError, 'OTTLA_CONFIG', /num\.partitions/))
  await assert.rejects(startCluster({ options }), is(ConfigError, 'OTTLA_CONFIG', /num\.partitions/))
  await assert.rejects(startBroker({ tls: 'yes' as never }), TypeError)
  await assert.rejects(startCluster({ brokers: 0 }), RangeError)
})

test('a port or a directory that is in use gives a StartError', async context => {
  const dataDirectory = mkdtempSync(join(tmpdir(), 'ottla-test-'))
  const broker = await startBroker({ dataDirectory })
  context.after(async () => {
    await broker.close()
    rmSync(dataDirectory, { recursive: true })
  })
  await assert.rejects(startBroker({ port: broker.port }), is(StartError, 'OTTLA_START', /in use/))
  await assert.rejects(startBroker({ dataDirectory }), is(StartError, 'OTTLA_START', /lock/i))
})

test('controls tell a timeout from a failure and from a refusal', async context => {
  const cluster = await startClusterFor(context, { brokers: 1, hasStaticVoters: true })
  await assert.rejects(cluster.groupStable('nobody', { timeout: 1 }), is(TimeoutError, 'OTTLA_TIMEOUT', /nobody/))
  await assert.rejects(cluster.addNode({ roles: 'controller' }), is(OperationError, 'OTTLA_OPERATION', /static voters/))
  assert.throws(() => cluster.nodes[0]!.replaceDisk(), is(OperationError, 'OTTLA_OPERATION', /stop it first/))
  await assert.rejects(cluster.clock.advance(1000), is(RefusedError, 'OTTLA_REFUSED', /virtual/))
})
