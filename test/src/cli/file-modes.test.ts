/** The modes of all that nodes and commands create. */
import assert from 'node:assert/strict'
import { chmodSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { writeCertificates } from '#src/cli/certificates.js'
import { prepareNodes } from '#src/cli/local-cluster/cluster-nodes.js'
import { startBroker, startCluster } from '#src/index.js'
import { makeTemporaryDirectory } from '#src/runtime/node/temporary-directory.js'
import { folderWithMode, modeOf, modesBelow, openToAll, useUmask, withModes } from '../../support/system/modes.js'
import { fillUntilRemote, storeOptions, TIERED } from '../../support/tiered-topic.js'
import { commandsFor } from './admin/run.js'

const CLOSED = ['file 600', 'folder 700']

for (const [place, mode, expected] of [
  ['a home folder', 0o750, CLOSED],
  ['a volume with fsGroup', 0o2775, ['file 660', 'folder 2770']],
] as const) {
  test(`logs, tiered records, a plan, a backup and its restore in ${place}`, withModes, async context => {
    const folder = folderWithMode(context, mode)
    useUmask(context, 0)
    const [options, topics] = [storeOptions(join(folder, 'tiered')), { events: { config: TIERED }, orders: {} }]
    const kafka = await startBroker({ dataDirectory: join(folder, 'data'), options, topics })
    try {
      await fillUntilRemote(kafka.bootstrapServers, 'events')
      await kafka.produce('orders', 'tea')
      await commandsFor(kafka).ok(`backup ${join(folder, 'backups/prod')} --topics orders --no-group`)
      await commandsFor(kafka).ok(`cluster balance --dry-run --save-plan ${join(folder, 'plan.json')}`)
    } finally {
      await kafka.close()
    }
    await (
      await startBroker({ dataDirectory: join(folder, 'restored'), restore: join(folder, 'backups/prod') })
    ).close()
    assert.deepEqual(readdirSync(folder).sort(), ['backups', 'data', 'plan.json', 'restored', 'tiered'])
    assert.deepEqual(modesBelow(folder), expected)
    assert.equal(process.umask(0), 0)
  })
}

test('the nodes of a local cluster are closed, unless its directory is shared', withModes, context => {
  useUmask(context, 0)
  const modesIn = (mode: number) => {
    const data = folderWithMode(context, mode)
    prepareNodes({ nodes: '2', data, override: {} }).lock.release()
    return modesBelow(data)
  }
  assert.deepEqual([modesIn(0o755), modesIn(0o750)], [CLOSED, ['file 640', 'folder 750']])
})

test('the nodes of an embedded cluster inherit the access to its directory', withModes, async context => {
  const dataDirectory = folderWithMode(context, 0o750)
  await (await startCluster({ dataDirectory, brokers: 1 })).close()
  assert.deepEqual(modesBelow(dataDirectory), ['file 640', 'folder 750'])
})

test('a temporary directory is closed', withModes, context => {
  useUmask(context, 0)
  const { path, remove } = makeTemporaryDirectory()
  context.after(remove)
  assert.deepEqual(modesBelow(join(path, '..')), CLOSED)
})

test('a private key inherits no access, and keeps that of its group when it is renewed', withModes, context => {
  const out = folderWithMode(context, 0o2770)
  useUmask(context, 0o022)
  const modes = () => ['localhost.key', 'localhost.pem', 'ca.pem'].map(name => modeOf(join(out, name)))
  writeCertificates({ out }, Date.now())
  assert.deepEqual(modes(), ['600', '600', '644'])
  chmodSync(join(out, 'localhost.pem'), 0o644)
  const old = readFileSync(join(out, 'localhost.pem'), 'utf8')
  writeCertificates({ out, renew: true }, Date.now())
  assert.notEqual(readFileSync(join(out, 'localhost.pem'), 'utf8'), old)
  assert.deepEqual(modes(), ['600', '640', '644'])
})

test('a backup says if every user can read the earlier ones', withModes, async context => {
  await using kafka = await startBroker({ topics: ['orders'] })
  const folder = folderWithMode(context, 0o755)
  const backUp = async () => (await commandsFor(kafka).run(`backup ${folder} --no-group`)).stderr
  assert.deepEqual([await backUp(), await backUp()], ['', ''])
  openToAll(folder)
  assert.ok(
    (await backUp()).includes(`can read the earlier backups in ${folder}. To close it, run \`chmod go= ${folder}\``),
  )
})
