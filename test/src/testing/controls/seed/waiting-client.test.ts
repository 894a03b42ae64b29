/** A client may be running before its broker starts, as under Docker Compose. */
import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { Metadata } from '#protocol/messages/metadata.js'
import type { TestNode } from '../../../../harness/node.js'
import { freePort } from '../../../../harness/ports.js'
import { askAddress } from '../../../../support/cluster-client.js'
import { spawnBroker } from '../../../../support/spawned-broker.js'
import { scratchFolder } from '../../../../support/system/scratch-folder.js'
import { startBrokerFor } from '../../../../support/system/started-nodes.js'
import { until } from '../../../../support/wait.js'

/** The users are created first, which leaves a client the time to ask for the topic. */
const SEED = { users: { alice: 'one', bob: 'two' }, topics: { prices: { partitions: 6 } } }

const STARTS: Record<string, (t: TestContext, port: number, seed: string) => Promise<unknown>> = {
  startBroker: (t, port, seed) => startBrokerFor(t, { port, seed }),
  'ottla start': async (t, port, seed) => {
    // Hooks run in the order of their registration, and the node must end before its folder is removed.
    let node: TestNode | undefined
    t.after(() => node?.end())
    node = await spawnBroker({ port, data: scratchFolder(t), ottlaFlags: ['--seed', seed] })
  },
}

/** Asks for a topic as a producer does, until it exists. Returns its number of partitions. */
async function askUntilCreated(port: number, name: string): Promise<number> {
  const request = { topics: [{ name }], allowAutoTopicCreation: true }
  const response = await until(
    () => askAddress(`127.0.0.1:${port}`, Metadata, request).catch(() => null),
    answer => answer?.topics[0]?.errorCode === ErrorCode.NONE,
    { what: `the topic ${name}`, timeoutMs: 60_000, pause: 1 },
  )
  return response!.topics[0]!.partitions.length
}

for (const [how, start] of Object.entries(STARTS))
  test(`${how}: a waiting client creates no topic before the seed, but does afterwards`, async t => {
    const [port, seed] = [await freePort(2), join(scratchFolder(t), 'seed.json')]
    writeFileSync(seed, JSON.stringify(SEED))
    const [seeded] = await Promise.all([askUntilCreated(port, 'prices'), start(t, port, seed)])
    assert.deepEqual({ seeded, other: await askUntilCreated(port, 'other') }, { seeded: 6, other: 1 })
  })
