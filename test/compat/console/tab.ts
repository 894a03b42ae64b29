import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import type { Browser, BrowserContextOptions, Locator, Page } from 'playwright-core'
import { eventually } from '../../support/wait.js'
import { CUT_TEXTS } from './cut-texts.js'

/** For names and values. Every check fails if this text becomes an element. */
export const MARKUP = '"><img data-markup src=x><b data-markup>&amp;</b>'

const DESKTOP = { width: 1200, height: 750 }
const TABLET = { width: 820, height: 750 }
export const PHONE = { width: 375, height: 700 }
export const LAPTOP = { viewport: { width: 1440, height: 900 } }
export const TOUCH_PHONE = { viewport: { width: 390, height: 844 }, hasTouch: true, isMobile: true }
const WAIT_MS = 30_000
const TAB_STOPS_MAX = 200

// These run in the page. They are text, because the tests are compiled without the types of the DOM.
const WATCH = `
  addEventListener('securitypolicyviolation', event => console.error('policy violated: ' + event.violatedDirective))
  new MutationObserver(() => document.querySelector('[data-markup]') && console.error('text became markup'))
    .observe(document, { childList: true, subtree: true })`
const SIDEWAYS = `[document.documentElement, ...document.querySelectorAll('dialog[open]')]
  .filter(element => element.scrollWidth > element.clientWidth).map(element => element.tagName)`
const axeWith = (
  options: object,
) => `axe.run(${JSON.stringify({ ...options, preload: false, resultTypes: ['violations'] })})
  .then(({ violations }) => violations.map(({ id, nodes: [node] }) => [id, node.html, node.failureSummary].join('\\n')))`

/** A page of the console with its own storage. It notes errors, violations of the policy and requests to other hosts. */
export class Tab {
  readonly page: Page
  readonly #problems: string[] = []
  readonly #origins = new Set<string>()
  readonly #pictures: string | undefined
  #consoleUrl: string

  /** `pictures`: the folder for a picture of each audit. */
  static async create(
    browser: Browser,
    consoleUrl: string,
    pictures?: string,
    device?: BrowserContextOptions,
  ): Promise<Tab> {
    const context = await browser.newContext({ viewport: DESKTOP, locale: 'en-US', timezoneId: 'UTC', ...device })
    context.setDefaultTimeout(WAIT_MS)
    await context.addInitScript(WATCH)
    return new Tab(await context.newPage(), consoleUrl, pictures)
  }

  private constructor(page: Page, consoleUrl: string, pictures: string | undefined) {
    this.page = page
    this.#consoleUrl = consoleUrl
    this.#pictures = pictures
    page.on('pageerror', error => this.#problems.push(error.stack ?? error.message))
    page.on('console', message => {
      // Chromium logs every response with an error status.
      const isProblem = message.type() === 'error' && !message.text().startsWith('Failed to load resource')
      if (isProblem) this.#problems.push(message.text())
    })
    page.on('request', request => {
      if (!this.#origins.has(new URL(request.url()).origin)) this.#problems.push(`request to ${request.url()}`)
    })
    page.on('response', response => {
      if (response.status() === 500) this.#problems.push(`status 500 for ${response.url()}`)
    })
  }

  get dialog(): Locator {
    return this.page.getByRole('dialog')
  }

  /** Opens a path with its query. Later calls keep `consoleUrl`. */
  async open(path: string, consoleUrl = this.#consoleUrl): Promise<void> {
    this.#consoleUrl = consoleUrl
    this.#origins.add(new URL(consoleUrl).origin)
    await this.page.goto(consoleUrl + path)
    await this.page.locator('h1').waitFor()
  }

  async logIn(username: string, password: string): Promise<void> {
    await this.fill({ 'User name': username, Password: password })
    await this.click('Sign in')
    await this.see(`Signed in as ${username}`)
  }

  /** Clicks the button or link with exactly this name: in the dialog if one is open, otherwise in the view. */
  async click(name: string): Promise<void> {
    const named = (role: 'button' | 'link') => this.#front().getByRole(role, { name, exact: true })
    await named('button').or(named('link')).click()
  }

  /** Sets text fields, selects and checkboxes by their exact labels. */
  async fill(values: Readonly<Record<string, string | boolean>>): Promise<void> {
    for (const [label, value] of Object.entries(values)) {
      const field = this.#front().getByLabel(label, { exact: true }).and(this.page.locator('input, select, textarea'))
      if (typeof value === 'boolean') await field.setChecked(value)
      else if (await field.evaluate(element => element.tagName === 'SELECT')) await field.selectOption(value)
      else await field.fill(value)
    }
  }

  /** Clicks a button of the dialog, and waits until the dialog has closed. */
  async submit(name: string): Promise<void> {
    await this.click(name)
    await this.dialog.waitFor({ state: 'detached' })
  }

  /** Waits until the text is visible. */
  async see(text: string | RegExp): Promise<void> {
    await this.page.getByText(text).filter({ visible: true }).first().waitFor()
  }

  /** Waits for a figure whose label, value and hint together match the pattern. */
  async seeStat(text: RegExp): Promise<void> {
    await this.page.locator('.stat').filter({ hasText: text }).waitFor()
  }

  /** The text of each cell in the body of a table, now. */
  async rows(table: string): Promise<string[][]> {
    const rows = this.page.getByRole('table', { name: table, exact: true }).locator('tbody tr')
    return rows.evaluateAll(all => all.map(row => [...row.children].map(cell => cell.textContent.trim())))
  }

  /** Waits until a table has exactly these rows. Only as many cells are compared as are given. */
  async seeRows(table: string, expected: readonly (readonly (string | RegExp)[])[]): Promise<void> {
    await eventually(async () => {
      const actual = (await this.rows(table)).map(
        (row, at) =>
          expected[at]?.map((cell, column) =>
            cell instanceof RegExp && cell.test(row[column]!) ? cell : row[column],
          ) ?? row,
      )
      assert.deepEqual(actual, expected)
    }, WAIT_MS)
  }

  /** Presses the Tab key until the element has the focus. */
  async tabTo(element: Locator): Promise<void> {
    await element.waitFor()
    for (let stops = 0; !(await element.evaluate(one => one.matches(':focus'))); stops++) {
      assert.ok(stops < TAB_STOPS_MAX, `the Tab key does not reach ${element}`)
      await this.page.keyboard.press('Tab')
    }
  }

  /** Runs axe in both themes and on a phone, where the page must not scroll sideways. `name` is for the pictures. */
  async audit(name: string): Promise<void> {
    const { page } = this
    if (await page.evaluate('typeof axe === "undefined"')) {
      await page.evaluate(`${readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8')};0`)
    }
    const inspect = async (variant: string, options: object) => {
      if (this.#pictures !== undefined)
        await page.screenshot({ path: join(this.#pictures, `${name}-${variant}.png`), fullPage: true })
      const findings = await page.evaluate<string[]>(axeWith(options))
      assert.equal(findings.length, 0, `axe, ${name}, ${variant}:\n${findings.join('\n\n')}`)
      assert.deepEqual(await page.evaluate(SIDEWAYS), [], `${name}, ${variant}: the page scrolls sideways`)
    }
    await inspect('light', {})
    await this.useTheme('dark')
    // The themes differ only in colours.
    await inspect('dark', { runOnly: ['cat.color'], rules: { 'color-contrast-enhanced': { enabled: false } } })
    await this.useTheme('light')
    await page.setViewportSize(PHONE)
    await inspect('phone', { runOnly: ['button-name', 'link-name', 'scrollable-region-focusable'] })
    await page.setViewportSize(DESKTOP)
  }

  /** Lists the texts that are cut off or out of view on a desktop, a tablet or a phone. `name` is for the pictures. */
  async findCutTexts(name: string): Promise<string[]> {
    const { page } = this
    const found: string[] = []
    for (const size of [PHONE, TABLET, DESKTOP]) {
      await page.setViewportSize(size)
      // The page learns its new size in one frame, and renders for it in the next ones.
      for (let frames = 0; frames < 3; frames++) await page.evaluate('new Promise(requestAnimationFrame)')
      if (this.#pictures !== undefined)
        await page.screenshot({ path: join(this.#pictures, `${name}-${size.width}.png`) })
      found.push(...(await page.evaluate<string[]>(CUT_TEXTS)).map(text => `${name}, ${size.width} px, ${text}`))
    }
    return found
  }

  async useTheme(colorScheme: 'light' | 'dark'): Promise<void> {
    await this.page.emulateMedia({ colorScheme })
    await this.page.locator(`html[data-theme=${colorScheme}]`).waitFor()
  }

  /** Resolves with the problems that were noted. */
  async close(): Promise<readonly string[]> {
    await this.page.context().close()
    return this.#problems
  }

  #front(): Locator {
    return this.page.locator('dialog[open], main:not(:has(dialog[open]))').last()
  }
}

/** Matches any cell of a row. */
export const ANY = /.*/

/** Waits until the table of messages has exactly these values. */
export const seeValues = (tab: Tab, values: readonly (string | RegExp)[]) =>
  tab.seeRows(
    'Messages',
    values.map(value => [ANY, ANY, ANY, ANY, value]),
  )
