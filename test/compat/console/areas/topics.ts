import assert from 'node:assert/strict'
import { eventually } from '../../../support/wait.js'
import type { ConsoleSuite } from '../suite.js'
import { MARKUP } from '../tab.js'

export async function checks({ check, ottla, registryUrl }: ConsoleSuite): Promise<void> {
  await check('lists size, rate and lag', async tab => {
    const produce = () => ottla(['produce', 'topics-busy'], 'x\n'.repeat(10))
    await ottla(['topics', 'create', 'topics-busy'])
    await produce()
    await ottla(['consume', 'topics-busy', '--group', `topics-${MARKUP}`, '--count', '3'])
    await tab.open('/topics?filter=topics-busy')
    await tab.seeRows('Topics', [['topics-busy', 'Healthy', '1', '1', '10', /^1\d\d\sB$/, /.*/, '7']])
    await tab.audit('topics')
    await eventually(async () => {
      await produce()
      assert.match((await tab.rows('Topics'))[0]![6]!, /[1-9].*\/s/)
    }, 60_000)
    await tab.click('topics-busy')
    await tab.seeRows('Groups', [[`topics-${MARKUP}`, 'Empty', /7$/]])
    await tab.page.locator('canvas').first().waitFor()
    await tab.audit('topic')
  })

  await check('shows retention, cleanup policy and schemas, and empties a topic unless it is compacted', async tab => {
    const configs = ['retention.ms=259200000', 'retention.bytes=1073741824'].flatMap(one => ['--config', one])
    await ottla(['topics', 'create', 'topics-full', '--partitions', '2', ...configs])
    await ottla(['produce', 'topics-full'], 'x\n'.repeat(10))
    await ottla(['consume', 'topics-full', '--group', 'topics-slow', '--count', '3'])
    const headers = { 'content-type': 'application/json' }
    const body = JSON.stringify({ schema: '"string"' })
    assert.ok((await fetch(`${registryUrl}/subjects/topics-full-value/versions`, { method: 'POST', headers, body })).ok)
    const seeStat = (text: RegExp) => tab.page.locator('.stat').filter({ hasText: text }).waitFor()
    await tab.open('/topics?topic=topics-full')
    await seeStat(/^Retention3 dor 1 GiB for each partition$/)
    await seeStat(/^Cleanup policyDelete$/)
    await seeStat(/^Key schemaNone$/)
    await seeStat(/^Value schemaAvrotopics-full-value, version\s1$/)
    await tab.audit('topic-settings')
    await tab.click('Empty topic')
    await tab.see(/This deletes 10 messages/)
    await tab.see(/Some groups have not read/)
    assert.ok(await tab.dialog.getByRole('button', { name: 'Empty' }).isDisabled())
    await tab.audit('empty-topic')
    await tab.fill({ 'Type the name to confirm': 'topics-full' })
    await tab.submit('Empty')
    await seeStat(/^Messages0$/)
    assert.equal(await ottla(['consume', 'topics-full']), '')

    await ottla(['topics', 'create', 'topics-table', '--config', 'cleanup.policy=compact'])
    await tab.open('/topics?topic=topics-table')
    await seeStat(/^RetentionUnlimited$/)
    await tab.click('Empty topic')
    await tab.see(/set cleanup.policy=compact,delete/)
    await tab.audit('empty-compacted')
  })

  await check('creates, enlarges and deletes a topic', async tab => {
    await tab.open('/topics')
    await tab.click('Create topic')
    await tab.fill({ Name: 'topics-new', Partitions: '2', Configs: 'cleanup.polcy=compact' })
    await tab.click('Create')
    await tab.see(/Did you mean/)
    await tab.audit('create-topic')
    await tab.fill({ Configs: 'cleanup.policy=compact' })
    await tab.submit('Create')
    await tab.click('Add partitions')
    await tab.submit('Add partitions')
    await tab.seeRows('Partitions', [['0'], ['1'], ['2']])
    assert.match(await ottla(['topics', 'describe', 'topics-new']), /compact/)
    await tab.click('Delete topic')
    assert.ok(await tab.dialog.getByRole('button', { name: 'Delete' }).isDisabled())
    await tab.fill({ 'Type the name to confirm': 'topics-new' })
    await tab.submit('Delete')
    await eventually(async () => assert.doesNotMatch(await ottla(['topics', 'list']), /topics-new/))
  })
}
