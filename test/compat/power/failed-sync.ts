/**
 * After a failed sync, Linux marks the pages as clean and never writes them. They stay in the page cache, so a node that
 * restarts without a reboot reads them and sees an intact log. After the next power failure, that log has a hole.
 */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { type SuiteContext, temporaryFolder } from '../../harness/checks.js'
import { run } from '../../harness/process.js'
import { until } from '../../support/wait.js'
import { Ledger } from './ledger.js'
import { SETTLE_MS, type Setting, Site } from './site.js'
import { Volume } from './volume.js'

const RECORDS = 20

/** Fills the pool of a thin volume while a client writes records of this size, and cuts the power later. */
export async function surviveFailedSync(context: SuiteContext, bytes: number, setting: Setting): Promise<string> {
  const { volume, pool } = await Volume.createThin(context, join(temporaryFolder(context, 'power'), 'volume'))
  const site = await Site.start(context, `failed-sync-${bytes}`, [volume], setting)
  const node = site.nodes[0]!
  const ledger = await Ledger.create(site.client, 'orders')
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
