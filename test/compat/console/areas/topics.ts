import assert from 'node:assert/strict'
import { eventually } from '../../suite.js'
import type { ConsoleSuite } from '../suite.js'
import { MARKUP } from '../tab.js'

export async function checks({ check, ottla }: ConsoleSuite): Promise<void> {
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
