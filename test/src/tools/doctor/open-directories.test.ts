import assert from 'node:assert/strict'
import { execSync } from 'node:child_process'
import { chmodSync, chownSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { startBroker, startCluster } from '#src/index.js'
import type { Finding } from '#src/tools/doctor/finding.js'
import { asRoot, folderWithMode, modeOf, openToAll, withModes } from '../../../support/system/modes.js'
import { fillUntilRemote, storeOptions, TIERED } from '../../../support/tiered-topic.js'
import { until } from '../../../support/wait.js'
import { commandsFor } from '../../cli/admin/run.js'
import { diagnose } from '../../cli/doctor/setups.js'

async function findOpen({ bootstrapServers }: { readonly bootstrapServers: string }): Promise<Finding[]> {
  return (await diagnose(bootstrapServers)).findings.filter(({ id }) => id === 'open-directory')
}

function follow({ fix }: Finding): void {
  execSync(/`(.*)`/.exec(fix)![1]!)
}

/** Returns a data directory with the modes of Kafka and of earlier versions. */
async function olderDirectory(context: TestContext): Promise<string> {
  const dataDirectory = folderWithMode(context, 0o755)
  await (await startBroker({ dataDirectory })).close()
  openToAll(dataDirectory)
  return dataDirectory
}

test('the node and the doctor name an open directory, until their command has closed it', withModes, async context => {
  const dataDirectory = await olderDirectory(context)
  const warnings: string[] = []
  const logger = { info() {}, error() {}, warn: (message: string) => void warnings.push(message) }
  await using kafka = await startBroker({ dataDirectory, logger })
  const ofModes = () => warnings.filter(message => message.includes(`chmod go= ${dataDirectory}`))
  await until(() => ofModes().length > 0)

  const [finding, ...others] = await findOpen(kafka)
  assert.ok(finding!.problem.includes(`can read or replace its data in ${dataDirectory}.`))
  follow(finding!)
  assert.deepEqual([others, await findOpen(kafka), modeOf(dataDirectory), ofModes().length], [[], [], '700', 1])
})

test('a new node in a public mount point is no finding, whatever else lies there', withModes, async context => {
  const dataDirectory = folderWithMode(context, 0o1777)
  await using kafka = await startBroker({ dataDirectory, topics: ['orders'] })
  writeFileSync(join(dataDirectory, 'README'), 'text', { mode: 0o644 })
  assert.deepEqual(await findOpen(kafka), [])
})

test('a directory in which every user can replace the files is a finding', withModes, async context => {
  const dataDirectory = folderWithMode(context, 0o777)
  await using kafka = await startBroker({ dataDirectory, topics: ['orders'] })
  follow((await findOpen(kafka))[0]!)
  assert.deepEqual([await findOpen(kafka), modeOf(dataDirectory)], [[], '700'])
})

test('older files behind a closed parent, or in the volume of a pod, are no finding', withModes, async context => {
  const dataDirectory = await olderDirectory(context)
  await using kafka = await startBroker({ dataDirectory })
  chmodSync(dirname(dataDirectory), 0o750)
  assert.deepEqual(await findOpen(kafka), [])

  chmodSync(dirname(dataDirectory), 0o755)
  chmodSync(dataDirectory, 0o2775)
  const { env } = process
  context.after(() => void Object.assign(process, { env }))
  process.env = { ...env, KUBERNETES_SERVICE_HOST: '127.0.0.1' }
  assert.deepEqual(await findOpen(kafka), [])

  // Outside a pod, the command closes the directory and leaves the group its access.
  process.env = { ...env, KUBERNETES_SERVICE_HOST: undefined }
  follow((await findOpen(kafka))[0]!)
  assert.equal(modeOf(dataDirectory), '2770')
})

test("the command leaves the mode of another user's mount point alone", asRoot, async context => {
  const dataDirectory = await olderDirectory(context)
  chownSync(dataDirectory, 4001, 4001)
  chmodSync(dataDirectory, 0o1777)
  await using kafka = await startBroker({ dataDirectory })
  follow((await findOpen(kafka))[0]!)
  assert.deepEqual([await findOpen(kafka), modeOf(dataDirectory)], [[], '1777'])
})

test('an open folder of tiered storage is a finding', withModes, async context => {
  const store = folderWithMode(context, 0o755)
  await using kafka = await startBroker({ options: storeOptions(store), topics: { events: { config: TIERED } } })
  await fillUntilRemote(kafka.bootstrapServers, 'events')
  assert.deepEqual(await findOpen(kafka), [])
  openToAll(store)
  assert.ok((await findOpen(kafka))[0]!.fix.includes(`chmod go= ${store}`))
})

test('the doctor names the open directories of a broker and of a dedicated controller', withModes, async context => {
  const dataDirectory = folderWithMode(context, 0o755)
  await using cluster = await startCluster({ dataDirectory, brokers: 1 })
  await cluster.addNode({ roles: 'controller' })
  await commandsFor(cluster).ok('cluster add-voter 2 --yes')
  assert.deepEqual(await findOpen(cluster), [])
  openToAll(dataDirectory)
  const findings = await findOpen(cluster)
  const named = findings.map(({ problem }) => Number(/node (\d+)/.exec(problem)![1]))
  assert.deepEqual(named.sort(), cluster.nodes.map(({ nodeId }) => nodeId).sort())
})
