import assert from 'node:assert/strict'
import { test } from 'node:test'
import { createBroker } from '#src/broker/create-broker.js'
import { embeddedProfile } from '#src/config/profiles.js'
import { singleNodeOptions } from '#src/config/single-node.js'
import { keepProcessAlive } from '#src/runtime/node/real-time.js'
import { pauseUntil } from '#src/runtime/pause.js'
import { RegistryState } from '#src/serde/registry/state/registry-state.js'
import { encodeKey } from '#src/serde/registry/stored/encode.js'
import { StoreError } from '#src/services/registry/store/log.js'
import { SchemasTopic } from '#src/services/registry/store/schemas-topic.js'
import { TopicLog } from '#src/services/registry/store/topic-log.js'
import { embeddedPorts } from '#src/testing/node-ports.js'
import { SimDisk } from '../../../../support/disks/sim-disk.js'
import { keepingLogger } from '../../../../support/quiet-logger.js'
import { randomFor, testSeed } from '../../../../support/random.js'
import {
  add,
  appendForeign,
  intercepted,
  openLog,
  schemaRecord,
  startNodes,
} from '../../../../support/registry/schemas-topic.js'
import { eventually } from '../../../../support/wait.js'
import { validConfig } from '../../../config/recorded.js'

test('a refused write changes nothing and does not block the next one', async t => {
  const log = await openLog(t, (await startNodes(t)).broker)
  await assert.rejects(
    log.write(() => Promise.reject(new Error('incompatible'))),
    /incompatible/,
  )
  await assert.rejects(log.write(add('a', 'x'.repeat(2_000_000))), { problem: 'too-large' })
  assert.equal(await log.write(add('a')), 1)
  log.close()
  await assert.rejects(log.write(add('a')), { problem: 'unavailable' })
})

test('a record of another registry during the decision causes a new decision', async t => {
  const { broker } = await startNodes(t)
  const log = await openLog(t, broker)
  await log.write(add('a'))
  const seen: number[] = []
  const id = await log.write(async state => {
    if (seen.length === 0) await appendForeign(broker, [encodeKey(schemaRecord('b', 2)), '{"id":2,"schema":"x"}'])
    seen.push(state.idMax('.'))
    return add('c')(state)
  })
  assert.deepEqual([seen, id], [[1, 2], 3])
})

test('a late batch of a stopped node is refused, also when the producer state has expired', async t => {
  const { broker } = await startNodes(t)
  let late = async (): Promise<unknown> => assert.fail('nothing was sent')
  const stopped = await openLog(
    t,
    intercepted(broker, (api, send) => {
      if (api !== 'Produce') return send()
      late = send
      stopped.close()
      return Promise.reject(new Error('lost'))
    }),
  )
  await assert.rejects(stopped.write(add('late')), { problem: 'timeout' })
  const log = await openLog(t, broker)
  await log.write(add('a'))
  const stored = broker.parts!.broker!.replicas.partitionOf('_schemas', 0).log
  assert.equal(stored.expireProducers(Infinity, 0), 1)
  await late()
  assert.equal(await log.write(add('a')), 2)
  assert.deepEqual(log.content.subjectNames(), ['a'])
})

test('a slow writer gets its turn among busy ones', async t => {
  const { broker } = await startNodes(t)
  const { clock } = broker.parts!.ports
  let isDone = false
  const busy = [1, 2].map(async () => {
    const log = await openLog(t, broker)
    while (!isDone) await log.write(add('busy'))
  })
  const slow = await openLog(t, broker)
  const id = await slow
    .write(state => pauseUntil(clock, clock.now() + 100).then(() => add('slow')(state)))
    .finally(() => {
      isDone = true
    })
  await Promise.all(busy)
  assert.ok(slow.content.hasId('slow', id))
})

test('each write is applied once while requests are lost, late and repeated, and the leader is killed', async t => {
  const random = randomFor(t)
  const { nodes, broker } = await startNodes(t, { brokers: 3 })
  const held: (() => Promise<unknown>)[] = []
  const faulty = async (api: string, send: () => Promise<unknown>) => {
    if (api === 'Produce') held.push(send)
    if (random.below(4) === 0)
      held
        .at(-1 - random.below(8))?.()
        .catch(() => {})
    if (random.below(6) === 0) throw new Error('the request was lost')
    const response = await send()
    if (random.below(6) === 0) throw new Error('the response was lost')
    return response
  }
  const logs = await Promise.all(nodes.map(node => openLog(t, intercepted(node.running!, faulty))))
  const acknowledged = new Map<string, number>()
  const killAt = 5 + random.below(30)
  const write = async (log: TopicLog<RegistryState>, index: number) => {
    for (let count = 0; count < 25; count++) {
      const text = `${index}/${count}`
      acknowledged.set(text, await log.write(add('s', text)))
      if (acknowledged.size !== killAt) continue
      const leader = nodes.findIndex(({ nodeId }) => nodeId === new SchemasTopic(broker).leader!.nodeId)
      nodes[leader]!.kill()
      logs[leader]!.close()
    }
  }
  await Promise.all(
    logs.map((log, index) => write(log, index).catch(error => assert.ok(!nodes[index]!.isRunning, error))),
  )
  const survivor = nodes.find(node => node.isRunning)!.running!
  const log = await openLog(t, survivor)
  await log.write(add('s', 'last'))
  const versions = log.content.versionsOf('s')
  const topic = new SchemasTopic(survivor)
  assert.equal(await topic.offset(topic.leader!, 'end'), versions.length)
  assert.equal(new Set(versions.map(({ schema }) => schema)).size, versions.length)
  for (const [text, id] of acknowledged) assert.equal(versions[id - 1]?.schema, text)
})

async function startOn(disk: SimDisk) {
  const config = validConfig(singleNodeOptions(new Map(), { ...embeddedProfile, 'log.dirs': '/data' }))
  const broker = createBroker(config, { ...embeddedPorts(false), disk, logger: keepingLogger() })
  await broker.start()
  return broker
}

test('a power failure at each I/O operation loses no acknowledged write, and leaves no half of one', async t => {
  t.after(keepProcessAlive())
  const seed = testSeed()
  t.diagnostic(`SEED=${seed}`)
  const addPair = (state: RegistryState) => {
    const { records, result } = add('a')(state)
    return { records: [...records, ...add('b')(state).records], result }
  }
  let point = 0
  for (let hasCrashed = true; hasCrashed;) {
    const disk = new SimDisk()
    const broker = await startOn(disk)
    disk.failAt(++point, 'crash', seed + point)
    const log = new TopicLog(broker, () => new RegistryState())
    let acknowledged = 0
    const write = async () => {
      while (acknowledged < 3) acknowledged = await log.write(addPair)
    }
    write().catch(error => assert.ok(error instanceof StoreError))
    await eventually(async () => assert.ok(disk.isDead || acknowledged === 3), 30_000, 1)
    hasCrashed = disk.isDead
    const survived = disk.crashed(seed + point)
    log.close()
    broker.abandon()
    const restarted = await startOn(survived)
    const loaded = await openLog(t, restarted)
    const id = await loaded.write(addPair)
    assert.ok(id > acknowledged, `operation ${point}`)
    assert.deepEqual([loaded.content.versionsOf('a').length, loaded.content.versionsOf('b').length], [id, id])
    loaded.close()
    restarted.abandon()
  }
  assert.ok(point > 6)
  t.diagnostic(`${point} crash points`)
})
