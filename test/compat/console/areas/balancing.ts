import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { runOrThrow } from '../../../harness/process.js'
import type { ConsoleSuite } from '../suite.js'
import type { Tab } from '../tab.js'
import { OTTLA } from '../target.js'
import { startOwnConsole, startTwoNodes } from '../two-nodes.js'

const PARTITIONS = 4
/** At this rate, the replicas of one node need more than a minute. */
const SLOW = '0.1'

function seeBrokers(tab: Tab, ...rows: readonly (readonly [state: string, replicas: number])[]): Promise<void> {
  return tab.seeRows(
    'Brokers',
    rows.map(([state, replicas], at) => [`Broker ${at + 1}`, state, /./, /./, `${replicas}`, `${replicas}`]),
  )
}

async function previewDrain(tab: Tab, broker: number): Promise<void> {
  await tab.click('Drain')
  await tab.fill({ Broker: `${broker}` })
  await tab.click('Preview')
}

export async function checks({ check, defer, isKafka }: ConsoleSuite): Promise<void> {
  const { bootstrap, consoleUrl } = await startTwoNodes(isKafka, defer)
  const ottla = async (line: string, input = '') =>
    (await runOrThrow(process.execPath, [OTTLA, ...line.split(' '), '-b', bootstrap], { input })).stdout
  await ottla(`topics create jobs -p ${PARTITIONS} -r 1`)
  const records = Array.from({ length: 80 }, () => `${randomBytes(50_000).toString('hex')}\n`).join('')
  for (let partition = 0; partition < PARTITIONS; partition++) await ottla(`produce jobs -p ${partition}`, records)
  const expectNoThrottles = async () => {
    for (const owner of ['--cluster', '--broker 1', '--broker 2', '--topic jobs']) {
      assert.doesNotMatch(await ottla(`configs list ${owner}`), /throttled|io\.max\.bytes/)
    }
  }
  const startDrain = async (tab: Tab, throttle: string) => {
    await tab.fill({ 'Throttle in MiB/s': throttle, 'Parallel moves': '1' })
    await tab.submit('Start to drain')
  }

  await check('a drain shows its plan, keeps its progress after a reload, and is cancelled', async tab => {
    await tab.open('/nodes', consoleUrl)
    await previewDrain(tab, 2)
    await tab.seeRows('Before and after', [
      ['Broker 1', '2 → 4', '2 → 4', /MiB → .* MiB/],
      ['Broker 2', '2 → 0', '2 → 0', /MiB → 0 B/],
    ])
    await tab.dialog.getByText('The plan changes 2 partitions').click()
    await tab.seeRows(
      'Moves',
      [0, 1].map(() => [/^jobs-/, '2', '1']),
    )
    await tab.audit('drain')
    await startDrain(tab, SLOW)
    await tab.see('Draining broker 2')
    await tab.page.reload()
    await tab.see(/^About \d/)
    await tab.audit('run')
    await tab.click('Cancel the run')
    await tab.submit('Stop moving')
    await tab.see('Draining broker 2 was cancelled')
    await expectNoThrottles()
  })

  await check('a drain continues after its console was killed, and a read-only console only shows it', async tab => {
    const killed = await startOwnConsole(bootstrap, defer)
    await tab.open('/nodes?node=2', killed.consoleUrl)
    await tab.click('Drain broker 2')
    await startDrain(tab, SLOW)
    await tab.see(/^0 of \d$/)
    await killed.program.kill()
    await tab.open('/nodes', (await startOwnConsole(bootstrap, defer, ['--read-only'])).consoleUrl)
    await tab.see('A run is not finished')
    await tab.see('cordoned')
    assert.equal(await tab.page.getByRole('button', { name: /^(Balance|Drain|Uncordon|Cancel)/ }).count(), 0)
    await tab.open('/nodes', consoleUrl)
    await tab.see('A run is not finished')
    await tab.audit('interrupted')
    await previewDrain(tab, 2)
    await tab.see('This run replaces an earlier run')
    await startDrain(tab, '')
    await tab.see('Draining broker 2 is done')
    await seeBrokers(tab, ['up', 4], ['cordoned', 0])
    await expectNoThrottles()
  })

  await check('the last broker cannot be drained, and a balance fills an uncordoned one', async tab => {
    await tab.open('/nodes', consoleUrl)
    await previewDrain(tab, 1)
    await tab.see(/cannot move: too few nodes/)
    assert.ok(await tab.dialog.getByRole('button', { name: 'Start to drain' }).isDisabled())
    await tab.audit('drain-refused')
    await tab.click('Cancel')
    await tab.click('Broker 2')
    await tab.seeRows('Log directories', [[/./, 'cordoned']])
    await tab.audit('cordoned')
    await tab.click('Uncordon broker 2')
    await tab.submit('Uncordon')
    await tab.open('/nodes')
    await seeBrokers(tab, ['up', 4], ['up', 0])
    await tab.click('Balance')
    await tab.seeRows('Before and after', [
      ['Broker 1', '4 → 2'],
      ['Broker 2', '0 → 2'],
    ])
    await tab.audit('balance')
    await tab.submit('Start to balance')
    await tab.see('Balancing the cluster is done')
    await seeBrokers(tab, ['up', 2], ['up', 2])
    await tab.click('Balance')
    await tab.see('No partition needs to move.')
    assert.equal(await ottla('consume jobs -p 0'), records)
  })
}
