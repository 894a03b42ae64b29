import assert from 'node:assert/strict'
import { startBroker } from '#src/index.js'
import type { ConsoleSuite } from '../suite.js'
import { PHONE } from '../tab.js'

export async function checks({ check, ottla }: ConsoleSuite): Promise<void> {
  await check('a topic is created with the keyboard alone, and the browser goes back', async tab => {
    const { page } = tab
    await tab.open('/')
    for (const target of [
      page.getByRole('navigation', { name: 'Main' }).getByText('Topics'),
      page.getByRole('button', { name: 'Create topic' }),
    ]) {
      await tab.tabTo(target)
      await page.keyboard.press('Enter')
    }
    await tab.tabTo(tab.dialog.getByLabel('Name', { exact: true }))
    await page.keyboard.type('frame-keys\n')
    await page.locator('h1:focus', { hasText: 'frame-keys' }).waitFor()
    assert.match(await ottla(['topics', 'list']), /frame-keys/)
    await page.goBack()
    await page.locator('h1', { hasText: 'Topics' }).waitFor()
  })

  await check('a page says that it may be out of date while the server is silent', async tab => {
    await tab.open('/topics')
    await tab.page.waitForResponse('**/api/topics')
    const held: (() => Promise<void>)[] = []
    let isSilent = true
    await tab.page.route('**/api/topics', route => (isSilent ? held.push(() => route.continue()) : route.continue()))
    await tab.see('This page may be out of date')
    await tab.audit('stale')
    isSilent = false
    for (const release of held) await release()
    await tab.page.getByText('This page may be out of date').waitFor({ state: 'detached' })
  })

  await check('a phone has a menu, and the chosen theme survives a reload', async tab => {
    const { page } = tab
    await page.setViewportSize(PHONE)
    await tab.open('/')
    for (const name of ['Menu', 'Dark theme']) await page.getByRole('button', { name }).click()
    await page.getByRole('navigation', { name: 'Main' }).getByText('Nodes').click()
    await page.reload()
    await page.locator('html[data-theme=dark] h1', { hasText: 'Nodes' }).waitFor()
  })

  await check('a link opens after the login, with the permissions of the user', async tab => {
    const acls = [{ user: 'ann', allow: 'read', topic: 'open' }] as const
    await using kafka = await startBroker({ console: true, users: { ann: 'secret' }, acls, topics: ['open', 'closed'] })
    await tab.open('/topics', kafka.consoleUrl!)
    await tab.fill({ 'User name': 'ann', Password: 'wrong' })
    await tab.click('Sign in')
    await tab.see('The user name or the password is wrong')
    await tab.audit('login')
    await tab.logIn('ann', 'secret')
    await tab.seeRows('Topics', [['open']])
    await tab.click('Create topic')
    await tab.fill({ Name: 'mine' })
    await tab.click('Create')
    await tab.see('Not allowed')
    await tab.submit('Cancel')
    await tab.page.getByRole('button', { name: 'Sign out' }).click()
    await tab.page.reload()
    await tab.see('Use your Kafka credentials')
  })

  await check('neither the token nor the key of the session is in a URL', async tab => {
    await using kafka = await startBroker({
      console: true,
      records: { a: ['first'] },
      options: { 'console.token': 'sesame' },
    })
    const secrets = new Set(['sesame'])
    const urls: string[] = []
    tab.page.on('request', request => {
      urls.push(request.url(), tab.page.url())
      secrets.add(request.headers().authorization?.replace('Bearer ', '') ?? 'sesame')
    })
    await tab.open('/messages?topic=a&live=true', kafka.consoleUrl!)
    await tab.fill({ Token: 'sesame' })
    await tab.page.keyboard.press('Enter')
    await tab.see(/^first$/)
    assert.equal(secrets.size, 2)
    for (const secret of secrets) assert.ok(!urls.join().includes(secret))
  })
}
