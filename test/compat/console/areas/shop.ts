/**
 * "Find the failed payments of one customer above 100.00, export them, correct one, write it back", on the command line
 * and in the browser. Confluent's serializers write the topics, and its deserializers judge the results.
 */
import assert from 'node:assert/strict'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { runOrThrow } from '../../../harness/process.js'
import { compatDirectory } from '../../broker.js'
import { pythonPackages } from '../../cache.js'
import { versions } from '../../versions.js'
import type { ConsoleSuite } from '../suite.js'
import type { Tab } from '../tab.js'

const CUSTOMER = '9007199254740993'
const FILTER = `value.status == "FAILED" && value.customer.id == ${CUSTOMER} && value.amount > 100.00`

interface Payment {
  readonly partition: number
  readonly offset: number
  readonly timestamp: number
  readonly key: string
  readonly value: { readonly status: string; readonly amount: string; readonly customer: { id: string } } | null
  readonly bytes: string | null
  readonly headers: readonly (readonly [string, string | null])[]
}

const isWanted = ({ value }: Payment) =>
  value?.status === 'FAILED' && value.customer.id === CUSTOMER && BigInt(value.amount.replace('.', '')) > 10_000n
const placeOf = ({ partition, offset }: Pick<Payment, 'partition' | 'offset'>) => `${partition}-${offset}`
const linesOf = (text: string) => text.trimEnd().split('\n')
const placesIn = (text: string) => linesOf(text).map(line => placeOf(JSON.parse(line)))
/** Edits the text as a person would, so that no number passes through a double. */
const corrected = (json: string, amount: string) =>
  json.replace('"FAILED"', '"PAID"').replace(/("amount":\s*(?:\{\s*"value":\s*)?"?)[\d.]+/, `$1${amount}`)

export async function checks(suite: ConsoleSuite): Promise<void> {
  const python = await pythonPackages('serializers', { 'confluent-kafka[avro,json,protobuf]': versions.confluentKafka })
  const folder = mkdtempSync(join(tmpdir(), 'shop-'))
  suite.defer(() => rmSync(folder, { recursive: true }))
  for (const format of ['avro', 'protobuf', 'json', 'plain']) {
    const shop = new Shop(suite, python, folder, format)
    await suite.check(`${format}: an export and an import give the same records`, tab => copyAll(shop, tab))
    await suite.check(`${format}: a payment is found and corrected on the command line`, () => byCommands(shop))
    await suite.check(`${format}: a payment is found and corrected in the browser`, tab => inBrowser(shop, tab))
  }
}

class Shop {
  readonly topic: string
  readonly format: string
  readonly #suite: ConsoleSuite
  readonly #python: string
  readonly #folder: string
  #filling: Promise<unknown> | null = null

  constructor(suite: ConsoleSuite, python: string, folder: string, format: string) {
    this.topic = `shop-${format}`
    this.format = format
    this.#suite = suite
    this.#python = python
    this.#folder = folder
  }

  create(topic: string): Promise<string> {
    return this.#suite.ottla(['topics', 'create', topic, '-p', '3'])
  }

  /** Writes the payments at the first call, so that a format costs nothing if `--match` leaves out its checks. */
  async fill(): Promise<void> {
    this.#filling ??= this.create(this.topic).then(() => this.#run('write', [this.topic]))
    await this.#filling
  }

  /** The records of the shop's topic, then those of the others, by partition and offset. */
  async read(...others: string[]): Promise<Payment[][]> {
    return JSON.parse(await this.#run('read', [this.topic, ...others]))
  }

  consume(...args: string[]): Promise<string> {
    return this.#suite.ottla(['consume', this.topic, '--registry', this.#suite.registryUrl, ...args])
  }

  produce(topic: string, name: string, text: string): Promise<string> {
    const file = join(this.#folder, name)
    writeFileSync(file, text)
    return this.#suite.ottla(['produce', topic, '--file', file, '--registry', this.#suite.registryUrl])
  }

  /** Expects that the topic has gained one record: `original`, paid, with this amount. */
  async expectCorrection(before: readonly Payment[], original: Payment, amount: string): Promise<void> {
    const known = new Set(before.map(placeOf))
    const added = (await this.read())[0]!.filter(one => !known.has(placeOf(one)))
    assert.deepEqual(
      added.map(({ partition, key, value, headers }) => ({ partition, key, value, headers })),
      [original].map(({ partition, key, value, headers }) => ({
        partition,
        key,
        value: { ...value, status: 'PAID', amount },
        headers,
      })),
    )
  }

  async #run(command: string, topics: readonly string[]): Promise<string> {
    const { bootstrap, registryUrl } = this.#suite
    const script = join(compatDirectory, 'clients', 'confluent', 'shop.py')
    const args = ['-B', script, bootstrap, registryUrl, command, this.format, ...topics]
    return (await runOrThrow(this.#python, args, { timeoutMs: 180_000 })).stdout
  }
}

async function download(tab: Tab, format: string): Promise<string> {
  await tab.click('Export')
  await tab.fill({ 'File format': format })
  const [file] = await Promise.all([tab.page.waitForEvent('download'), tab.click('Download')])
  await tab.see(/^Exported [\d,]+ messages/)
  const text = readFileSync(await file.path(), 'utf8')
  await tab.audit('export')
  await tab.submit('Close')
  return text
}

async function copyAll(shop: Shop, tab: Tab): Promise<void> {
  await shop.fill()
  await tab.open(`/messages?topic=${shop.topic}`)
  const files = {
    'command.jsonl': await shop.consume('--json'),
    'command.csv': await shop.consume('--csv'),
    'browser.jsonl': await download(tab, 'jsonl'),
    'browser.csv': await download(tab, 'csv'),
  }
  const copies = Object.keys(files).map(name => `${shop.topic}.${name}`)
  for (const [at, [name, text]] of Object.entries(files).entries()) {
    await shop.create(copies[at]!)
    await shop.produce(copies[at]!, name, text)
  }
  const [original, ...copied] = await shop.read(...copies)
  assert.equal(original!.length, 1500)
  for (const [at, records] of copied.entries()) assert.deepEqual(records, original, copies[at])
}

async function byCommands(shop: Shop): Promise<void> {
  await shop.fill()
  const before = (await shop.read())[0]!
  const wanted = before.filter(isWanted)
  assert.equal(wanted.length, 50)
  const found = await shop.consume('--filter', FILTER, '--json')
  assert.deepEqual(placesIn(found).sort(), wanted.map(placeOf).sort())
  const named = before.filter(({ value }) => value?.customer.id.startsWith('9007'))
  assert.equal(linesOf(await shop.consume('--grep', 'Müller')).length, named.length)
  const line = linesOf(found).find(one => placeOf(JSON.parse(one)) === placeOf(wanted[1]!))!
  for (const shown of [`"key":${wanted[1]!.key},`, 'Jörg Müller', /"due":"202\d-\d\d-\d\d"/]) {
    assert.match(line, new RegExp(shown))
  }
  await shop.produce(shop.topic, 'corrected.jsonl', corrected(line, '9876543210987654.32'))
  await shop.expectCorrection(before, wanted[1]!, '9876543210987654.32')
}

async function inBrowser(shop: Shop, tab: Tab): Promise<void> {
  await shop.fill()
  const before = (await shop.read())[0]!
  const wanted = before.filter(isWanted)
  const newest = wanted.toSorted((one, other) => other.timestamp - one.timestamp)[0]!
  await tab.open(`/messages?topic=${shop.topic}`)
  await tab.fill({ Filter: FILTER })
  await tab.page.keyboard.press('Enter')
  await tab.see(/^50 matches/)
  assert.deepEqual(placesIn(await download(tab, 'jsonl')), wanted.map(placeOf))
  await tab.page.getByRole('link', { name: `Partition ${newest.partition}, offset ${newest.offset}` }).click()
  await tab.see(newest.key)
  await tab.click('Resend')
  await tab.fill({ 'Edit first': true })
  const value = await tab.dialog.getByLabel('Value', { exact: true }).inputValue()
  await tab.fill({ Value: corrected(value, '12.30') })
  await tab.submit('Send')
  await shop.expectCorrection(before, newest, '12.30')
}
