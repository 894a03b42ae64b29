import assert from 'node:assert/strict'
import type { ConsoleSuite } from '../suite.js'
import { PHONE } from '../tab.js'

export async function checks({ check }: ConsoleSuite): Promise<void> {
  await check('each area has a URL that survives a reload and the back button', async tab => {
    const { page } = tab
    await tab.open('/timeline')
    const menu = page.getByRole('navigation', { name: 'Main' })
    const titles = await menu.getByRole('link').allInnerTexts()
    assert.equal(titles.length, 9)
    const isShown = (title: string) => menu.locator('[aria-current]', { hasText: title }).waitFor()
    for (const title of titles) {
      await menu.getByRole('link', { name: title }).click()
      await page.locator('main :focus').waitFor()
      await page.reload()
      await isShown(title)
      await page.locator('h1').waitFor()
    }
    await page.goBack()
    await isShown(titles.at(-2)!)
  })

  await check('the chosen theme stays, and a phone has a menu', async tab => {
    const { page } = tab
    await page.setViewportSize(PHONE)
    await tab.open('/')
    await page.getByRole('button', { name: 'Menu' }).click()
    await page.getByRole('button', { name: 'Dark theme' }).click()
    await page.getByRole('navigation', { name: 'Main' }).getByRole('link', { name: 'Topics' }).click()
    await page.getByRole('navigation', { name: 'Main' }).waitFor({ state: 'hidden' })
    await page.reload()
    await page.getByRole('heading', { name: 'Topics' }).waitFor()
    assert.equal(await page.locator('html').getAttribute('data-theme'), 'dark')
  })
}
