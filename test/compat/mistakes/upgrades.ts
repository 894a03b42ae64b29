/** Clusters of released versions get this version node by node, while applications write. */
import assert from 'node:assert/strict'
import { expectNoAlarm } from '../../harness/false-alarms.js'
import { buildRevision } from '../../releases/builds.js'
import { OLDEST_ROLLING_RELEASE, PREVIOUS_RELEASE } from '../../releases/commits.js'
import { Operator } from './procedures/operator.js'
import { checkStop, startCluster } from './procedures/situations.js'
import type { Scenario } from './site.js'

async function replaceNodes(operator: Operator, script: string): Promise<void> {
  const { site, ledger } = operator
  for (const node of site.nodes) {
    await checkStop(operator, node.id)
    await site.stop(node.id)
    assert(await ledger.write('orders', '60s'), `cannot write without node ${node.id}`)
    node.script = script
    await site.start(node.id)
    assert(await ledger.write('orders', '60s'), `cannot write after the start of node ${node.id}`)
  }
  await operator.waitUntilInSync()
  await ledger.judge('')
  const [{ partitions }] = JSON.parse(await site.ottla('groups describe billing --json'))
  assert.deepEqual(
    partitions.map(({ offset }: { offset: number }) => offset),
    [7, 7, 7],
  )
}

export const upgradeScenarios: readonly Scenario[] = [OLDEST_ROLLING_RELEASE, PREVIOUS_RELEASE].map(release => ({
  name: `a cluster of ${release} upgrades node by node, rolls back and upgrades again`,
  isLong: true,
  async run(site) {
    const released = (await buildRevision(release)).main
    const operator = await startCluster(new Operator(site), () => {
      for (const node of site.nodes) node.script = released
    })
    await site.ottla('groups reset-offsets billing --topic orders --to 7 --yes')
    for (const script of [site.script, released, site.script]) await replaceNodes(operator, script)
    await site.ottla('cluster scrub')
    // Both versions keep integrity records, so neither direction may start a repair.
    for (const node of site.nodes) expectNoAlarm(node.output)
  },
}))
