/** The throttles of a run go with its moves, however those are cancelled. */

import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { startCluster } from '#src/index.js'
import { runOrThrow } from '../../../harness/process.js'
import { eventually } from '../../../support/wait.js'
import type { ConsoleSuite } from '../suite.js'
import type { Tab } from '../tab.js'
import { OTTLA } from '../target.js'
import { startOwnConsole } from '../two-nodes.js'

/** Starts three brokers, and a topic on the first two whose drain takes minutes. */
async function startBrokers(defer: ConsoleSuite['defer']) {
  const kafka = await startCluster({ brokers: 1, console: true })
  defer(() => kafka.close())
  const second = await kafka.addNode()
  const ottla = async (line: string) =>
    (await runOrThrow(process.execPath, [OTTLA, ...line.split(' '), '-b', kafka.bootstrapServers])).stdout
  await ottla('topics create jobs -p 2 -r 2')
  await kafka.addNode()
  const records = [0, 1].map(partition => ({ partition, value: randomBytes(200_000) }))
  for (let batch = 0; batch < 60; batch++) await kafka.produce('jobs', records)
  const expectNoThrottles = async () => {
    for (const owner of ['--cluster', '--broker 1', '--broker 2', '--broker 3', '--topic jobs']) {
      assert.doesNotMatch(await ottla(`configs list ${owner}`), /throttled|io\.max\.bytes/)
    }
  }
  return { kafka, second, ottla, expectNoThrottles }
}

async function startDrain(tab: Tab, consoleUrl: string): Promise<void> {
  await tab.open('/nodes?node=2', consoleUrl)
  await tab.click('Drain broker 2')
  await tab.fill({ 'Throttle in MiB/s': '0.01' })
  await tab.submit('Start to drain')
  await tab.see(/^0 of 2$/)
}

export async function checks({ check, defer, isKafka }: ConsoleSuite): Promise<void> {
  if (isKafka) return

  await check('Cancel all removes the throttles of a run whose console was killed', async tab => {
    const { kafka, expectNoThrottles } = await startBrokers(defer)
    const killed = await startOwnConsole(kafka.bootstrapServers, defer)
    await startDrain(tab, killed.consoleUrl)
    await killed.program.kill()
    await tab.open('/nodes?tab=reassignments', kafka.consoleUrl!)
    await tab.click('Cancel all')
    await tab.submit('Stop moving')
    await tab.see('No partition is moving')
    await expectNoThrottles()
  })

  await check('a broker that was down when the run was cancelled returns without a throttle', async tab => {
    const { kafka, second, ottla, expectNoThrottles } = await startBrokers(defer)
    await startDrain(tab, kafka.consoleUrl!)
    await second.stop()
    await tab.click('Cancel the run')
    await tab.submit('Stop moving')
    await tab.see('Draining broker 2 was cancelled')
    await second.start()
    await eventually(() => ottla('configs list --broker 2'), 30_000)
    await expectNoThrottles()
  })
}
