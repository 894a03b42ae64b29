import assert from 'node:assert/strict'
import { statSync } from 'node:fs'
import { join } from 'node:path'
import type { SuiteContext } from '../../harness/checks.js'
import { QuietPartitions } from '../../support/clients/quiet-partitions.js'
import { SlowCalls } from '../../support/slow/calls.js'
import { measuredStep, startSmallNodes } from './small-nodes.js'

const MIB = 1048576
const QUIET_PARTITIONS = 1000

/** Kills a node with 256 MiB whose journal is nearly full, because the quiet partitions are slow to sync. */
export async function checkReplay(context: SuiteContext): Promise<void> {
  const slow = new SlowCalls()
  context.defer(slow.close)
  const nodes = await startSmallNodes(context, 1, 256)
  const { node } = nodes[0]!
  await node.stop()
  await node.start({ env: slow.env })
  const quiet = await QuietPartitions.create(node.address, 'quiet', QUIET_PARTITIONS)
  const busy = await QuietPartitions.create(node.address, 'busy', 8)

  await measuredStep(context, nodes, 'small writes fill the journal', async () => {
    slow.delaySyncs(10)
    // Each round keeps another part of the journal for the quiet partitions.
    for (let round = 0; round === 0 || statSync(join(node.data, 'journal')).size < 100 * MIB; round++) {
      assert.ok(round < 100, 'the journal does not fill up')
      await quiet.writeEach(1, 100, QUIET_PARTITIONS)
      await busy.writeEach(5, 200_000, 8)
    }
  })
  await node.kill()
  await measuredStep(context, nodes, 'the next start replays it', async () => {
    await node.start({ env: slow.env })
    await quiet.verify()
    await busy.verify()
  })
}
