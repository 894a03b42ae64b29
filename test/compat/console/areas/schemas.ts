import assert from 'node:assert/strict'
import { registryClient } from '../registry-client.js'
import type { ConsoleSuite } from '../suite.js'
import { MARKUP } from '../tab.js'

const record = (name: string, ...fields: object[]) => JSON.stringify({ type: 'record', name, fields })

export async function checks({ check, registryUrl }: ConsoleSuite): Promise<void> {
  const registry = registryClient(registryUrl)

  await check('filters and pages subjects', async tab => {
    const names = Array.from({ length: 53 }, (_, index) => `schemas-many-${100 + index}`)
    for (const name of names) await registry(`/subjects/${name}/versions`, { schema: '"string"' })
    const rows = names.map(name => [name, 'Avro', '1'])
    await tab.open('/schemas')
    await tab.fill({ 'Filter subjects': 'SCHEMAS-many' })
    await tab.seeRows('Subjects', rows.slice(0, 50))
    await tab.click('Next')
    await tab.page.reload()
    await tab.seeRows('Subjects', rows.slice(50))
    await tab.audit('subjects')
    await tab.open('/schemas?subject=schemas-absent')
    await tab.see('Not found')
  })

  await check('registers versions with references, checks them and sets the level', async tab => {
    const subject = `schemas-${MARKUP}`
    const path = encodeURIComponent(subject)
    const home = { name: 'home', type: 'Address', doc: MARKUP }
    await registry('/subjects/schemas-address/versions', { schema: record('Address') })
    await tab.open('/schemas')
    await tab.click('New subject')
    await tab.fill({ Subject: subject, Schema: record('Person', home) })
    await tab.click('Register')
    await tab.see('Invalid schema')
    await tab.click('Add reference')
    await tab.fill({ 'Reference 1: name': 'Address', 'Reference 1: subject': 'schemas-address' })
    await tab.submit('Register')
    await tab.click('schemas-address, version 1')
    await tab.click(`${subject}, version 1`)
    await tab.see('"Person"')
    await tab.audit('subject')
    const Schema = record('Person', home, { name: 'age', type: 'int' })
    await tab.click('New version')
    await tab.fill({ Schema })
    await tab.click('Register')
    await tab.see(/^The field 'age'/)
    await tab.audit('register')
    await tab.submit('Cancel')
    await tab.click('Set compatibility')
    await tab.fill({ Level: 'FORWARD' })
    await tab.submit('Save')
    assert.equal((await registry(`/config/${path}`)).compatibilityLevel, 'FORWARD')
    await tab.click('New version')
    await tab.fill({ Schema })
    await tab.click('Check compatibility')
    await tab.see(/^Compatible$/)
    assert.deepEqual(await registry(`/subjects/${path}/versions`), [1])
    await tab.submit('Register')
    await tab.see('"age"')
    assert.equal((await registry(`/subjects/${path}/versions/2`)).schema, Schema)
  })

  await check('compares any two versions', async tab => {
    const same = Array.from({ length: 20 }, (_, index) => ({ name: `field${index}`, type: 'string' }))
    const [int, long] = [
      { name: 'id', type: 'int' },
      { name: 'id', type: 'long' },
    ]
    for (const fields of [
      [int, ...same],
      [long, ...same],
      [long, ...same, { name: 'cents', type: 'long', default: 777 }],
    ]) {
      await registry('/subjects/schemas-order/versions', {
        schema: record('Order', ...fields).replace('777', '9007199254740993'),
      })
    }
    await tab.open('/schemas?subject=schemas-order')
    await tab.fill({ 'Compare with': '1' })
    await tab.page.reload()
    await tab.see('From version 1 to 3: 2 lines added, 1 removed')
    assert.deepEqual(await tab.page.locator('ins').allTextContents(), [
      '    {"name": "id", "type": "long"},',
      '    {"name": "cents", "type": "long", "default": 9007199254740993}',
    ])
    assert.deepEqual(await tab.page.locator('mark').allTextContents(), ['int', 'long'])
    await tab.audit('diff')
    await tab.click('Show more (12 unchanged lines)')
    await tab.see('field10')
  })

  await check('deletes a version and a subject, softly and then permanently', async tab => {
    for (const schema of ['"int"', '"long"']) await registry('/subjects/schemas-old/versions', { schema })
    await tab.open('/schemas?subject=schemas-old')
    await tab.click('Delete version')
    await tab.submit('Delete')
    await tab.see('"int"')
    assert.deepEqual(await registry('/subjects/schemas-old/versions'), [1])
    await tab.click('Delete subject')
    await tab.submit('Delete')
    await tab.fill({ 'Deleted subjects': true })
    await tab.click('schemas-old')
    await tab.click('Delete subject permanently')
    assert.ok(await tab.dialog.getByRole('button', { name: 'Delete' }).isDisabled())
    await tab.fill({ 'Type the name of the subject': 'schemas-old' })
    await tab.submit('Delete')
    assert.ok(!(await registry('/subjects?deleted=true')).includes('schemas-old'))
  })
}
