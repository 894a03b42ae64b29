/** Every later version opens the data directories of a released version. `make.ts` writes the archives. */

import assert from 'node:assert/strict'
import { readdirSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { type TestContext, test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { startBroker, startCluster } from '#src/index.js'
import { commandsFor } from '../src/cli/admin/run.js'
import { HEARTBEAT_TYPES, heartbeatMember } from '../support/heartbeat-member.js'
import { unpackedFolder } from '../support/system/scratch-folder.js'
import { setTransactionVersion, transactionVersionOf } from '../support/transaction-version.js'
import { readCommitted, TransactionalProducer } from '../support/transactional-producer.js'
import { until } from '../support/wait.js'
import { checkContents, TOPIC } from './contents.js'

const folder = resolve('test/releases')
const releases = readdirSync(folder).flatMap(name => /^(.*)-broker\.tar\.gz$/.exec(name)?.[1] ?? [])

const unpacked = (context: TestContext, archive: string) => unpackedFolder(context, join(folder, archive))

test('there are directories of released versions', () => {
  assert.ok(releases.includes('0.1.0'))
})

async function commit(addresses: () => readonly string[], version: 0 | 2): Promise<void> {
  const before = await readCommitted(addresses, TOPIC, 0)
  const producer = new TransactionalProducer(addresses, `version-${version}`, version)
  await producer.init()
  await producer.send(TOPIC, 0, ['aborted'])
  await producer.end(false)
  await producer.send(TOPIC, 0, ['committed'])
  await producer.end(true)
  const values = await until(
    () => readCommitted(addresses, TOPIC, 0),
    ({ length }) => length > before.length,
  )
  assert.deepEqual(values, [...before, 'committed'])
}

for (const release of releases) {
  test(`a broker opens its data directory of release ${release}, twice`, async context => {
    const dataDirectory = unpacked(context, `${release}-broker.tar.gz`)
    for (let start = 0; start < 2; start++) {
      await using broker = await startBroker({ dataDirectory })
      await checkContents(broker.bootstrapServers)
    }
  })

  test(`a cluster opens its data directory of release ${release}, twice`, async context => {
    const dataDirectory = unpacked(context, `${release}-cluster.tar.gz`)
    for (let start = 0; start < 2; start++) {
      await using cluster = await startCluster({ dataDirectory })
      assert.equal(cluster.nodes.length, 3)
      await checkContents(cluster.nodes[start]!.bootstrapServers)
    }
  })
  test(`a cluster of release ${release} supports transactions, and more after its upgrade`, async context => {
    const dataDirectory = unpacked(context, `${release}-cluster.tar.gz`)
    await using cluster = await startCluster({ dataDirectory })
    const addresses = () => cluster.brokers
    const { bootstrapServers } = cluster.nodes[0]!
    if ((await transactionVersionOf(bootstrapServers)) < 2) {
      await commit(addresses, 0)
      await setTransactionVersion(bootstrapServers, 2)
    }
    await commit(addresses, 2)
  })
}

test('a directory of 0.1.0 serves the newer groups between an upgrade and a downgrade', async context => {
  const dataDirectory = unpacked(context, '0.1.0-broker.tar.gz')
  for (let start = 0; start < 2; start++) {
    await using broker = await startBroker({ dataDirectory })
    const { ok } = commandsFor(broker)
    for (const type of HEARTBEAT_TYPES) {
      const feature = `${type === 'consumer' ? 'group' : type}.version`
      using member = await heartbeatMember(broker.bootstrapServers, type, TOPIC)
      assert.equal((await member.heartbeat()).errorCode, ErrorCode.UNSUPPORTED_VERSION)
      await ok(`features upgrade ${feature}=1 --yes`)
      await member.join()
      await member.leave()
      await ok(`features downgrade ${feature}=0 --yes`)
      await until(member.heartbeat, ({ errorCode }) => errorCode === ErrorCode.UNSUPPORTED_VERSION)
    }
    await checkContents(broker.bootstrapServers)
  }
})
