/** Forms change only what the user has changed, and say so if that is not possible. */

import assert from 'node:assert/strict'
import { configResource } from '#src/kafka-client/admin/configs.js'
import { allQuotas } from '#src/kafka-client/admin/quotas.js'
import { setPassword } from '#src/kafka-client/admin/users.js'
import { SCRAM_MECHANISMS } from '#src/metadata/scram-keys.js'
import { registryClient } from '../registry-client.js'
import type { ConsoleSuite } from '../suite.js'

export async function checks(suite: ConsoleSuite): Promise<void> {
  await checkNames(suite)
  await checkAdding(suite)
  await checkEditing(suite)
}

async function checkNames({ check, isKafka, registryUrl }: ConsoleSuite): Promise<void> {
  const registry = registryClient(registryUrl)

  await check('a subject and its references are registered without outer spaces', async tab => {
    const address = { type: 'record', name: 'Address', fields: [] }
    await registry('/subjects/edits-address/versions', { schema: JSON.stringify(address) })
    await tab.open('/schemas')
    await tab.click('New subject')
    await tab.fill({ Subject: 'edits-orders-value ', Schema: '"string"' })
    await tab.submit('Register')
    assert.deepEqual(await registry('/subjects?subjectPrefix=edits-orders'), ['edits-orders-value'])

    await tab.open('/schemas')
    await tab.click('New subject')
    await tab.click('Add reference')
    await tab.fill({ Subject: 'edits-homes', Schema: '["null", "Address"]' })
    await tab.fill({ 'Reference 1: name': 'Address ', 'Reference 1: subject': ' edits-address' })
    await tab.submit('Register')
    const { references } = await registry('/subjects/edits-homes/versions/1')
    assert.deepEqual(references, [{ name: 'Address', subject: 'edits-address', version: 1 }])
  })

  await check('a stored name shows its outer space, and keeps it in a new version', async tab => {
    await registry('/subjects/edits-spaced%20/versions', { schema: '"int"' })
    await tab.open('/schemas?filter=edits-spaced')
    await tab.click('edits-spaced\\u0020')
    await tab.click('New version')
    await tab.fill({ Schema: '"long"' })
    await tab.submit('Register')
    assert.deepEqual(await registry('/subjects/edits-spaced%20/versions'), [1, 2])
  })

  await check('a future group and a watched client are named without outer spaces', async tab => {
    await tab.open('/configs?type=group')
    await tab.fill({ 'Filter groups': 'edits-future ' })
    await tab.click('Configure a future group with this name')
    assert.equal(new URL(tab.page.url()).searchParams.get('name'), 'edits-future')
    if (isKafka) return
    await tab.open('/timeline')
    await tab.fill({ 'Client id': ' edits-client ' })
    await tab.click('Watch')
    await tab.page.waitForURL(/=edits-client$/)
  })
}

async function checkAdding({ check, client, registryUrl }: ConsoleSuite): Promise<void> {
  await check('Add quota does not overwrite a quota', async tab => {
    await tab.open('/access?tab=quotas')
    await tab.click('Add quota')
    await tab.fill({ User: 'edits-alice', 'Produce (bytes/s)': '1000000' })
    await tab.submit('Save')
    await tab.click('Add quota')
    await tab.fill({ User: 'edits-alice ', 'Produce (bytes/s)': '5' })
    await tab.click('Save')
    await tab.see(/exists already/)
    await tab.audit('quota-exists')
    const stored = (await allQuotas(client)).find(({ entity }) => entity.user === 'edits-alice')
    assert.deepEqual(stored?.values, { producer_byte_rate: 1_000_000 })
    await tab.submit('Cancel')
    await tab.click('Delete user edits-alice')
    await tab.submit('Delete')
  })

  await check('Add config does not overwrite a config', async tab => {
    const [name, cluster] = ['log.cleaner.backoff.ms', configResource(client, 'cluster', '')]
    await tab.open('/configs?type=cluster')
    await tab.click('Add config')
    await tab.fill({ Name: name, Value: '14000' })
    await tab.submit('Save')
    await tab.click('Add config')
    await tab.fill({ Name: name, Value: '5' })
    await tab.click('Save')
    await tab.see(/is set already/)
    assert.equal((await cluster.read()).find(one => one.name === name)?.value, '14000')
    await cluster.change([{ name, value: null }], false)
  })

  await check('New subject does not add a version to a subject', async tab => {
    const registry = registryClient(registryUrl)
    await registry('/subjects/edits-taken/versions', { schema: '"int"' })
    await tab.open('/schemas')
    await tab.click('New subject')
    await tab.fill({ Subject: 'edits-taken', Schema: '"long"' })
    await tab.click('Register')
    await tab.see(/exists already/)
    assert.deepEqual(await registry('/subjects/edits-taken/versions'), [1])
  })
}

async function checkEditing({ check, client, consoleUrl, ottla }: ConsoleSuite): Promise<void> {
  await check('an inherited config is not saved until it is edited', async tab => {
    await ottla(['topics', 'create', 'edits-topic'])
    await tab.open('/configs?type=topic&name=edits-topic&filter=segment.ms')
    await tab.click('Edit segment.ms')
    assert.ok(await tab.dialog.getByRole('button', { name: 'Save' }).isDisabled())
  })

  await check('a new password keeps the iterations of each mechanism', async tab => {
    for (const [at, scram] of SCRAM_MECHANISMS.entries()) {
      await setPassword(client, 'edits-bob', 'old', scram, 5000 + at)
    }
    await tab.open('/access?filter=edits-bob')
    await tab.seeRows('Users', [['edits-bob', /256.*512/]])
    await tab.click('Edit edits-bob')
    await tab.fill({ Password: 'new', 'Password again': 'new' })
    await tab.submit('Save')
    const users = await (await fetch(`${consoleUrl}/api/access/users`)).text()
    assert.match(users, /"edits-bob"[^\]]*"iterations":5000[^\]]*"iterations":5001/)
    await tab.click('Delete edits-bob')
    await tab.submit('Delete')
  })
}
