import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { startBroker } from '#src/index.js'
import { groupOffsets } from '#src/kafka-client/admin/group-offsets.js'
import { freePort } from '../../../harness/ports.js'
import { eventually } from '../../../support/wait.js'
import type { ConsoleSuite } from '../suite.js'
import { MARKUP, PHONE, type Tab } from '../tab.js'
import { startOwnConsole } from '../two-nodes.js'

const VERSION = `Ottla ${JSON.parse(readFileSync('package.json', 'utf8')).version}`

const seeInFrame = (tab: Tab, text: string | RegExp) =>
  tab.page.getByRole('region', { name: 'Cluster' }).getByText(text).waitFor()
const seeInDialog = (tab: Tab, name: string) => tab.dialog.getByText(`Cluster ${name}`, { exact: true }).waitFor()

export async function checks({ bootstrap, check, client, defer, isKafka, ottla }: ConsoleSuite): Promise<void> {
  const id = (await client.metadata([])).clusterId!
  await ottla(['topics', 'create', 'cluster-orders'])

  await check('a cluster without a name is known by its id', async tab => {
    await tab.open('/topics?topic=cluster-orders')
    await seeInFrame(tab, id)
    await seeInFrame(tab, isKafka ? /^Metadata version \d/ : VERSION)
    await tab.click('Delete topic')
    await seeInDialog(tab, id)
  })

  await check('every page and destructive dialog of `ottla console` names the cluster', async tab => {
    const { consoleUrl } = await startOwnConsole(bootstrap, defer, ['--cluster-name', MARKUP])
    await tab.open('/', consoleUrl)
    for (const link of await tab.page.getByRole('navigation', { name: 'Main' }).getByRole('link').all()) {
      await link.click()
      const title = await link.innerText()
      await tab.page.locator('h1', { hasText: title }).waitFor()
      for (const text of [MARKUP, id, /^Metadata version \d/]) await seeInFrame(tab, text)
      await eventually(async () => {
        assert.ok((await tab.page.title()).startsWith(`${MARKUP} · ${title} · ${id} · Metadata version `))
      })
    }

    await groupOffsets(client, 'cluster-billing').write([{ topic: 'cluster-orders', partition: 0, offset: 0 }])
    await tab.open('/groups?group=cluster-billing')
    await tab.click('Delete group')
    await seeInDialog(tab, MARKUP)
    await tab.open('/topics?topic=cluster-orders')
    await tab.click('Delete topic')
    await seeInDialog(tab, MARKUP)
    await tab.audit('cluster-dialog')
  })
  if (isKafka) return

  await check('a tab does not change another cluster that appears at its address', async tab => {
    const port = await freePort()
    const start = (name: string) =>
      startBroker({ topics: ['twin'], options: { 'console.listener': String(port), 'console.cluster.name': name } })
    {
      await using _staging = await start('staging')
      await tab.open('/topics?topic=twin', `http://127.0.0.1:${port}`)
      await tab.click('Delete topic')
      await seeInDialog(tab, 'staging')
    }
    await using _production = await start('production')
    await tab.see('This tab was opened for the cluster staging')
    assert.equal(await tab.dialog.count(), 0)
    await tab.audit('cluster-changed')
    await tab.click('Reload')
    await tab.click('Delete topic')
    await seeInDialog(tab, 'production')
  })

  await check('the sign-in form shows only the name, and a phone shows the id and the version too', async tab => {
    const options = { 'console.cluster.name': 'prod-eu' }
    await using kafka = await startBroker({ console: true, users: { ann: 'secret' }, options })
    await tab.open('/topics', kafka.consoleUrl!)
    await tab.see('Cluster prod-eu')
    assert.equal(await tab.page.title(), 'prod-eu · Sign in · Ottla')
    await tab.audit('cluster-sign-in')
    await tab.logIn('ann', 'secret')
    await tab.page.setViewportSize(PHONE)
    for (const text of ['prod-eu', kafka.clusterId, VERSION]) await seeInFrame(tab, text)
    await eventually(async () =>
      assert.equal(await tab.page.title(), `prod-eu · Topics · ${kafka.clusterId} · ${VERSION}`),
    )
    await tab.audit('cluster')
  })
}
