import assert from 'node:assert/strict'
import { X509Certificate } from 'node:crypto'
import { once } from 'node:events'
import { copyFileSync, mkdtempSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { connect } from 'node:tls'
import { check } from '../../harness/checks.js'
import { addressOf } from '../../harness/wire.js'
import { until } from '../../support/wait.js'
import { createCertificates } from '../certificates.js'
import { combinedNodes } from '../mixed/node.js'
import type { NodeGroup } from '../node-group.js'
import type { SecurityContext } from './context.js'
import { underLoad } from './load.js'
import { loginOf } from './login.js'
import { PREFIX, securedPlan, withNodes } from './plan.js'

const IDS = [1, 2, 3]
const RELOAD_MS_MAX = 60_000
const ALL_IN_SYNC = /(Isr: \d,\d,\d.*){3}/s

/** Three nodes with SASL_SSL between brokers and controllers. */
export function clusterChecks(context: SecurityContext): Promise<void> {
  const { kind, tools } = context
  const plan = securedPlan('cluster', combinedNodes(kind, IDS.length).nodes)
  return withNodes(plan, async nodes => {
    const [admin, alice] = [loginOf(nodes, 'admin', 'PLAIN'), loginOf(nodes, 'alice')]
    await tools.untilPrints(admin, 'cluster list-endpoints', /(unfenced.*){3}/s)
    await tools.allowAlice(admin)
    const load = async (name: string, body: Parameters<typeof underLoad>[2]) => {
      const topic = PREFIX + name
      await tools.succeed(
        alice,
        `topics --create --topic ${topic} --partitions 3 --replication-factor 3 --config min.insync.replicas=2`,
      )
      await tools.untilPrints(alice, `get-offsets --topic ${topic}`, /(:\d:0.*){3}/s)
      return underLoad(alice, topic, body)
    }
    // Kafka does not watch the files.
    if (kind === 'ottla') {
      await check(context, 'overwriting the certificate files under load causes no client errors', async () => {
        assert.deepEqual(await load('files', () => replaceFiles(nodes)), [])
      })
    }
    await check(context, 'changing ssl.keystore.location under load causes no client errors', async () => {
      assert.deepEqual(await load('options', () => replaceByOption(context, nodes)), [])
    })
    await check(context, 'transactions stay exact while the active controller is killed and returns', async () => {
      await load('killed', async progress => {
        const leader = Number(
          /LeaderId:\s+(\d)/.exec(await tools.succeed(admin, 'metadata-quorum describe --status'))![1],
        )
        await nodes.node(leader).kill()
        await progress()
        await nodes.node(leader).start()
        await tools.untilPrints(admin, `topics --describe --topic ${PREFIX}killed`, ALL_IN_SYNC)
      })
    })
    await check(context, 'users and ACLs still apply', async () => {
      await tools.untilPrints(alice, 'topics --list', new RegExp(`^(${PREFIX}\\w+\\n)+$`))
      await tools.fail(loginOf(nodes, 'bob'), `topics --create --topic ${PREFIX}bob`, /Authorization failed/)
    })
    await check(context, 'the logs contain no password and no key', async () => {
      for (const id of IDS) assert.doesNotMatch(readFileSync(nodes.node(id).logFile, 'utf8'), /secret-of-|PRIVATE KEY/)
    })
  })
}

async function replaceFiles(nodes: NodeGroup): Promise<void> {
  const storeOf = await renewCertificates(nodes)
  for (const id of IDS) copyFileSync(storeOf(id), nodes.keyStore(id))
  for (const id of IDS) {
    for (const listener of ['USERS', 'NODES', 'CONTROLLER']) await untilPresents(nodes, listener, id, storeOf(id))
  }
}

async function replaceByOption({ tools }: SecurityContext, nodes: NodeGroup): Promise<void> {
  const storeOf = await renewCertificates(nodes)
  const listeners = ['USERS', 'NODES']
  for (const id of IDS) {
    const options = listeners.map(name => `listener.name.${name.toLowerCase()}.ssl.keystore.location=${storeOf(id)}`)
    await tools.succeed(
      loginOf(nodes, 'admin'),
      `configs --alter --entity-type brokers --entity-name ${id} --add-config ${options.join()}`,
    )
    for (const listener of listeners) await untilPresents(nodes, listener, id, storeOf(id))
  }
}

/** Creates new certificates with the same CA. Returns a function that gives the new key store of a node. */
async function renewCertificates(nodes: NodeGroup): Promise<(id: number) => string> {
  const folder = mkdtempSync(join(nodes.folder, 'renewed-'))
  for (const file of ['ca.pem', 'ca.key']) copyFileSync(join(nodes.folder, file), join(folder, file))
  await createCertificates(
    folder,
    IDS.map(id => `node-${id}`),
    [],
  )
  return id => join(folder, `node-${id}.pem`)
}

/** Connects again and again until a listener presents the certificate of this store. No handshake may fail. */
async function untilPresents(nodes: NodeGroup, listener: string, id: number, store: string): Promise<void> {
  const expected = new X509Certificate(readFileSync(store)).fingerprint256
  const isRenewed = async () => {
    const socket = connect({ ...addressOf(nodes.address(listener, id)), ca: readFileSync(nodes.ca) })
    await once(socket, 'secureConnect')
    const found = socket.getPeerCertificate().fingerprint256
    socket.destroy()
    return found === expected
  }
  await until(isRenewed, Boolean, {
    what: `a new certificate of ${listener} of node ${id}`,
    timeoutMs: RELOAD_MS_MAX,
    pause: 100,
  })
}
