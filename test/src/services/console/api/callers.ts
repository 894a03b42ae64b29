import assert from 'node:assert/strict'
import { after, type TestContext } from 'node:test'
import { loadClientSettings } from '#src/cli/connection/client-settings.js'
import { startBroker } from '#src/index.js'
import { Client } from '#src/kafka-client/client.js'
import type { ClientSettings } from '#src/kafka-client/connections.js'
import { accessOfFile } from '#src/kafka-client/dial-security.js'
import { silentLogger } from '#src/runtime/logger.js'
import { startConsole } from '#src/services/console/server.js'
import type { AclRule } from '#src/tools/apply/file/acl-types.js'
import { plainLogin } from '../../../../support/clients/kafka-client.js'
import { jsonOf } from '../../../../support/web-call.js'

/** Calls the routes below /api/: with POST if there is a body. */
export function callerOf(consoleUrl: string, key?: string, extraHeaders: Readonly<Record<string, string>> = {}) {
  const headers = {
    'content-type': 'application/json',
    ...(key && { authorization: `Bearer ${key}` }),
    ...extraHeaders,
  }
  const send = async (path: string, body: unknown, status: number) => {
    const request = body === undefined ? {} : { method: 'POST', body: JSON.stringify(body) }
    const response = await fetch(`${consoleUrl}/api/${path}`, { headers, ...request })
    return jsonOf(response, status, path)
  }
  return {
    url: consoleUrl,
    ok: <T>(path: string, body?: unknown): Promise<T> => send(path, body, 200),
    fails: async (status: number, message: RegExp, path: string, body?: unknown) =>
      assert.match((await send(path, body, status)).error, message),
  }
}

export async function logIn(consoleUrl: string, username: string, password: string) {
  const { key } = await callerOf(consoleUrl).ok<{ key: string }>('session', { username, password })
  return callerOf(consoleUrl, key)
}

interface StandaloneChoices {
  readonly isReadOnly?: boolean
  readonly client?: Partial<ClientSettings>
}

/** Starts the server of `ottla console`, which reaches the cluster only as a client. */
export async function startStandalone(
  t: TestContext,
  { bootstrapServers }: { readonly bootstrapServers: string },
  { isReadOnly = false, client = {} }: StandaloneChoices = {},
) {
  const settings = { ...(await loadClientSettings({ bootstrapServer: bootstrapServers, timeout: 30_000 })), ...client }
  const connect = async () => ({ settings, registry: null })
  const login = { identity: { name: null, isValid: async () => true, node: () => null, connect }, token: null }
  const options = { tls: null, hasRegistry: false, nodeId: null, isReadOnly, logger: silentLogger }
  const server = await startConsole({ host: '127.0.0.1', port: 0, login, ...options })
  t.after(server.close)
  return { ...callerOf(server.url), close: server.close }
}

/** A broker for the tests of one file. `admin` and `client` may do everything, `guest` only what the rules allow. */
export async function startGuarded(rules: readonly Omit<AclRule, 'user'>[]) {
  const password = 'secret'
  const acls = rules.map(rule => ({ ...rule, user: 'guest' }))
  const kafka = await startBroker({
    console: true,
    users: { admin: password, guest: password },
    superUsers: ['admin'],
    acls,
  })
  const properties = plainLogin('admin', password)
  const settings = await loadClientSettings({ bootstrapServer: kafka.bootstrapServers, timeout: 30_000 })
  const client = new Client({ ...settings, security: await accessOfFile('admin', Buffer.from(properties)) }, () => {})
  after(() => {
    client.close()
    return kafka.close()
  })
  return {
    kafka,
    client,
    admin: await logIn(kafka.consoleUrl!, 'admin', password),
    guest: await logIn(kafka.consoleUrl!, 'guest', password),
  }
}
