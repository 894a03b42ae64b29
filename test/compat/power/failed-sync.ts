/**
 * After a failed sync, Linux marks the pages as clean and never writes them. They stay in the page cache, so a node that
 * restarts without a reboot reads them and sees an intact log. After the next power failure, that log has a hole.
 */
import assert from 'node:assert/strict'
import { readdirSync, readlinkSync } from 'node:fs'
import { join } from 'node:path'
import { valueOr } from '#storage/control-flow.js'
import { type SuiteContext, temporaryFolder } from '../../harness/checks.js'
import { run, runOrThrow } from '../../harness/process.js'
import { until } from '../../support/wait.js'
import { TopicLedger } from './ledger.js'
import { SETTLE_MS, type Setting, Site } from './site.js'
import { Volume } from './volume.js'

const RECORDS = 20
const DESCRIPTORS = 128

/** Fills the pool of a thin volume while a client writes records of this size, and cuts the power later. */
export async function surviveFailedSync(context: SuiteContext, bytes: number, setting: Setting): Promise<string> {
  const { volume, pool } = await Volume.createThin(context, join(temporaryFolder(context, 'power'), 'volume'))
  const site = await Site.start(context, `failed-sync-${bytes}`, [volume], setting)
  const node = site.nodes[0]!
  const ledger = await TopicLedger.create(site.client, 'orders')
  for (let count = 0; count < RECORDS; count++) await ledger.write(bytes)

  pool.fill(0)
  // This stands for the kernel's writeback. It fails too, so the segment never gets the records that the journal has.
  await run('sync', ['--data', join(node.data, 'orders-0', '00000000000000000000.log')])
  const isRefused = () =>
    ledger.writeOnce(bytes).then(
      () => false,
      () => true,
    )
  await until(isRefused, Boolean, { what: 'a failed sync', timeoutMs: SETTLE_MS })
  const whileFull = ledger.acknowledged.size - RECORDS
  assert((await node.program.ended(SETTLE_MS)) > 0, `the node must exit after a failed sync: see ${node.logFile}`)
  pool.free()

  await node.start()
  for (let count = 0; count < RECORDS; count++) await ledger.write(bytes)
  await site.cutPower()
  await node.start()
  await ledger.verify()
  return `${ledger.acknowledged.size} records, of which ${whileFull} were acknowledged while the pool was full`
}

/**
 * Fails the write-back of a segment that the node has closed for lack of descriptors. Another program receives the
 * error, so that a sync through a new descriptor succeeds. With `dropsPages`, the records also leave the page cache.
 */
export async function surviveClosedFile(context: SuiteContext, dropsPages: boolean, setting: Setting): Promise<string> {
  const { volume, pool } = await Volume.createThin(context, join(temporaryFolder(context, 'power'), 'volume'))
  const site = await Site.start(context, `closed-file-${dropsPages ? 'dropped' : 'cached'}`, [volume], setting)
  const node = site.nodes[0]!
  await node.stop()
  await node.start({ wrapper: ['prlimit', `--nofile=${DESCRIPTORS}`] })
  const ledger = await TopicLedger.create(site.client, 'orders')
  for (let count = 0; count < RECORDS; count++) await ledger.write(16_384)

  const segment = join(node.data, 'orders-0', '00000000000000000000.log')
  for (let count = 0; isOpenIn(node.program.pid, segment); count++)
    await (await TopicLedger.create(site.client, `other-${count}`)).write(1)
  node.freeze()
  pool.fill(0)
  assert.notEqual((await run('sync', ['--data', segment])).code, 0, 'the write-back must fail')
  pool.free()
  if (dropsPages) await runOrThrow('dd', [`if=${segment}`, 'iflag=nocache', 'count=0'])
  node.thaw()

  const status = await node.end()
  assert.equal(status === 0, !dropsPages, `the node has stopped with status ${status}: see ${node.logFile}`)
  await volume.cut()
  await volume.restore()
  await node.start()
  await ledger.verify()
  return `${ledger.acknowledged.size} records; the stop had status ${status}`
}

function isOpenIn(pid: number, path: string): boolean {
  const folder = `/proc/${pid}/fd`
  return readdirSync(folder).some(name => valueOr(() => readlinkSync(join(folder, name)), '') === path)
}
