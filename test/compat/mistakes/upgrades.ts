/** Clusters of released versions get this version node by node, while applications write. */
import assert from 'node:assert/strict'
import { expectNoAlarm } from '../../harness/false-alarms.js'
import { installCommit } from '../lifecycle/earlier-version.js'
import { Operator } from './procedures/operator.js'
import { checkStop, startCluster } from './procedures/situations.js'
import type { Scenario } from './site.js'

export const LATEST_RELEASE = '0.6.0'
/** 0.15.0 and later keep integrity records, so neither direction may start a repair. */
const ROLLED_BACK = [LATEST_RELEASE, '0.15.0', '0.16.0', '0.25.0']
const RELEASES = ['0.1.0', '0.2.0', '0.3.0', ...ROLLED_BACK]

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

export const upgradeScenarios: readonly Scenario[] = RELEASES.map(release => ({
  name: `a cluster of ${release} upgrades node by node${ROLLED_BACK.includes(release) ? ', rolls back and upgrades again' : ''}`,
  isLong: true,
  async run(site) {
    const released = await installCommit(release)
    const operator = await startCluster(new Operator(site), () => {
      for (const node of site.nodes) node.script = released
    })
    await site.ottla('groups reset-offsets billing --topic orders --to 7 --yes')
    await replaceNodes(operator, site.script)
    if (ROLLED_BACK.includes(release)) {
      await replaceNodes(operator, released)
      await replaceNodes(operator, site.script)
    }
    await site.ottla('cluster scrub')
    for (const node of site.nodes) expectNoAlarm(node.output)
  },
}))
