import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { SmallDisk } from '../../chaos/small-disk.js'
import { check, type SuiteContext, temporaryFolder } from '../../harness/checks.js'
import { MATCH } from '../../harness/flags.js'
import { freePort } from '../../harness/ports.js'
import { runOrThrow } from '../../harness/process.js'
import { defineSuite } from '../../harness/suite.js'
import { commandsFor } from '../../src/cli/admin/run.js'
import { batchOf, commit, produce } from '../../src/services/metrics/requests.js'
import { stageStandby } from '../../support/standby.js'
import { markAt, TIERED } from '../../support/tiered-topic.js'
import { succeeds, systemPackages } from '../cache.js'
import { alertChecks, type Setup } from './alerts.js'
import { replayChartRule } from './chart-rule.js'
import { checkDashboard } from './dashboard.js'
import { manualChecks } from './manual.js'
import { checkMovingPartitions } from './moving-partitions.js'
import { planNodes, startAll } from './nodes.js'
import { Prometheus, RULES } from './prometheus.js'
import { replayRules } from './replayed-rules.js'

export const suite = defineSuite({
  about: `Lets Prometheus scrape three nodes. Runs each query of the dashboard and each example of
docs/operate/monitoring.md, and causes and repairs the problem of each alert. Needs root, to mount a small and a
slow disk, and to install Debian's prometheus. Helm comes from conda-forge.`,
  flags: { match: MATCH },
  install: () =>
    systemPackages(
      ['prometheus', 'curl'].map(name => ({ packages: [name], present: () => succeeds(name, ['--version']) })),
    ),
  async run(context) {
    const folder = temporaryFolder(context, 'monitoring')
    const disk = SmallDisk.mount(join(folder, 'disk')) ?? assert.fail('cannot mount a tmpfs: this suite needs root')
    context.defer(() => disk.unmount())
    const nodes = await planNodes(join(folder, 'disk'), join(folder, 'store'))
    const prometheus = new Prometheus(folder, await freePort(), nodes)
    context.defer(() => Promise.all([prometheus.program, ...nodes].map(one => one.stop('SIGKILL'))))
    await runChecks(context, { nodes, prometheus, disk: disk.path, store: join(folder, 'store') })
  },
})

async function runChecks(context: SuiteContext, setup: Setup): Promise<void> {
  const { nodes, prometheus } = setup
  const [one, two] = nodes
  await check(context, 'a node that waits for its quorum is alive, and says why it is not ready', async () => {
    one.start()
    await one.expectReasons('starting', 'no-controller')
    for (const path of ['/livez', '/metrics']) assert.equal((await fetch(one.httpUrl + path)).status, 200)
  })
  await startAll(nodes)
  await manualChecks(context, one)
  await check(context, 'every query of the dashboard returns data, also with a strange group id', async () => {
    await one.createTopic('orders', [[1, 2, 3]])
    assert.equal(await produce(one.address, 'orders', batchOf(10)), 0)
    await commit(one.address, 'jobs"}\n\\ü', 'orders', [3])
    await prometheus.query('sum(ottla_ready) == 3')
    const [lag] = await prometheus.query('kafka_consumergroup_lag_sum == 7')
    assert.match(lag!.metric.consumergroup!, /^jobs"\}\\n\\ü~\w+$/)
    await one.createTopic('archive', [[1]], TIERED)
    await commit(one.address, 'ottla-backup.nightly', 'orders', [3], markAt(Date.now()))
    using standby = await stageStandby(one.address)
    await standby.report(Date.now())
    await checkDashboard(prometheus)
    await commandsFor({ bootstrapServers: one.address }).ok('topics delete mirrored __ottla_mirror.east --yes')
  })
  let replayed: readonly string[] = []
  await check(context, 'alerts that take hours or lack series fire in time, and only then', async () => {
    replayed = await replayRules(temporaryFolder(context, 'rules'))
  })
  await check(context, 'the rule of the Helm chart fires while pods are Pending', () =>
    replayChartRule(temporaryFolder(context, 'chart')),
  )
  await alertChecks(context, setup)
  await check(context, 'the rules are valid, and each has fired and resolved', async () => {
    await runOrThrow('promtool', ['check', 'rules', RULES])
    const proven = new Set([...prometheus.proven, ...replayed])
    assert.deepEqual(proven, new Set(readFileSync(RULES, 'utf8').match(/(?<=alert: )\w+/g)))
  })
  await prometheus.program.stop('SIGKILL')
  await check(context, 'nodes serve metrics and requests while 10,000 partitions move', async () => {
    await Promise.all(nodes.map(node => node.stop()))
    for (const node of nodes) node.start(1024)
    await startAll(nodes)
    await checkMovingPartitions(nodes)
  })
  await check(context, 'a node that shuts down is alive, and says why it is not ready', async () => {
    // The controlled shutdown waits for the frozen controllers.
    for (const node of nodes) if (node !== two) node.process.freeze()
    two.process.signal('SIGTERM')
    await two.expectReasons('stopping')
    assert.equal((await fetch(`${two.httpUrl}/livez`)).status, 200)
  })
}
