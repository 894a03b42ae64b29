import assert from 'node:assert/strict'
import { createServer, request } from 'node:http'
import { listenLocally } from '../../../harness/ports.js'
import type { ConsoleSuite } from '../suite.js'
import type { Defer } from '../target.js'

const PREFIX = '/tools/kafka'
const TOPIC = 'addresses.orders.json'

export async function checks({ check, consoleUrl, defer, ottla }: ConsoleSuite): Promise<void> {
  await ottla(['topics', 'create', TOPIC, '-p', '1'])
  await ottla(['produce', TOPIC], 'first order\n')
  const roots = { directly: consoleUrl, 'behind a path prefix': await startProxy(consoleUrl, defer) }
  for (const [how, root] of Object.entries(roots)) {
    await check(`a typed address opens its page ${how}`, async tab => {
      await tab.open(`/topics/${TOPIC}`, root)
      await tab.seeRows('Partitions', [['0']])
      assert.equal(tab.page.url(), `${root}/topics?topic=${TOPIC}`)

      await tab.click('Messages')
      await tab.see('first order')
      await tab.page.reload()
      await tab.see('first order')
      await tab.page.getByRole('navigation', { name: 'Main' }).getByRole('link', { name: 'Health' }).click()
      await tab.see('Brokers online')
      assert.equal(tab.page.url(), `${root}/`)
    })
  }
}

/** Starts a reverse proxy that serves the console only below PREFIX, and returns that address. */
async function startProxy(consoleUrl: string, defer: Defer): Promise<string> {
  const server = createServer((incoming, outgoing) => {
    const { url = '', method, headers } = incoming
    if (!url.startsWith(`${PREFIX}/`)) return void outgoing.writeHead(404).end()
    const forwarded = request(consoleUrl + url.slice(PREFIX.length), { method, headers }, response => {
      response.pipe(outgoing.writeHead(response.statusCode!, response.headers))
    })
    incoming.pipe(forwarded.on('error', () => outgoing.destroy()))
  })
  defer(() => server.close().closeAllConnections())
  return `http://127.0.0.1:${await listenLocally(server)}${PREFIX}`
}
