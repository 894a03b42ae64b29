import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import net from 'node:net'
import tls from 'node:tls'
import { brokerConfigFrom } from '#src/config/start.js'
import { createNodeClock } from '#src/runtime/node/clock.js'
import { createNodeNetwork } from '#src/runtime/node/network.js'
import { createNodeWeb } from '#src/runtime/node/web.js'
import type { Connection } from '#src/runtime/ports.js'
import { clientTlsSettings } from '#src/security/tls/client-settings.js'
import { type NodeTls, openNodeTls } from '#src/security/tls/node-tls.js'
import { createSecureServer } from '#src/services/http/secure-server.js'
import { closing } from '../../../harness/checks.js'
import { keepingLogger } from '../../../support/quiet-logger.js'
import { Recorder } from '../../runtime/node/recorder.js'

/* Runs one TLS set-up on Ottla. `npm run compat -- setups` runs the same on Kafka, and records the results. */

export const LOOPBACK = '127.0.0.1'
const WAIT_MS = 120_000

export interface TlsSetup {
  readonly name: string
  /** The side that is tested, and that has the options. */
  readonly side: 'server' | 'client'
  readonly options: Readonly<Record<string, string>>
  /** The name under which a client knows the server. The connection always goes to the loopback address. */
  readonly host: string
  readonly peer: Pick<tls.SecureContextOptions, 'key' | 'cert' | 'maxVersion' | 'ciphers'>
}

export interface TlsResult {
  /** `fails`, or the TLS version. A server adds the name of its client. */
  readonly result: string
  readonly reason: string
}

/**
 * The other side of a set-up. It accepts everything, sends even weak certificates, and then one HTTP message. It
 * listens also if it is the TLS client, so that the tested side never has to announce a port.
 */
export async function startPeer({ side, peer }: TlsSetup) {
  const secureContext = tls.createSecureContext({ ...peer, ciphers: `${peer.ciphers ?? 'DEFAULT'}:@SECLEVEL=0` })
  const sockets: tls.TLSSocket[] = []
  let version = ''
  const server = net.createServer({ noDelay: true }, plain => {
    const socket =
      side === 'server'
        ? tls.connect({ socket: plain, secureContext, rejectUnauthorized: false })
        : new tls.TLSSocket(plain, { isServer: true, secureContext })
    sockets.push(socket.on('error', () => socket.destroy()).resume())
    socket.once(side === 'server' ? 'secureConnect' : 'secure', () => {
      version = String(socket.getProtocol())
      const first = side === 'server' ? 'GET / HTTP/1.1\r\nHost: test' : 'HTTP/1.1 200 OK\r\nContent-Length: 0'
      socket.write(`${first}\r\n\r\n`)
    })
  })
  await once(server.listen(0, LOOPBACK), 'listening')
  return {
    port: (server.address() as net.AddressInfo).port,
    version: () => version,
    close: () => {
      for (const socket of sockets) socket.destroy()
      server.close()
    },
  }
}

/** An HTTPS client resolves its host, so only set-ups for the loopback address can run that way. */
export function protocolsOf({ host }: TlsSetup): readonly ('kafka' | 'https')[] {
  return host === LOOPBACK ? ['kafka', 'https'] : ['kafka']
}

export async function runOnOttla(setup: TlsSetup, protocol: 'kafka' | 'https'): Promise<TlsResult> {
  const peer = await startPeer(setup)
  try {
    const client = await (setup.side === 'server' ? asServer : asClient)(setup, peer.port, protocol)
    return { result: peer.version() + (client === null ? '' : ` with ${client}`), reason: '' }
  } catch (error) {
    return { result: 'fails', reason: (error as Error).message }
  } finally {
    peer.close()
  }
}

async function asClient({ options, host }: TlsSetup, port: number, protocol: string): Promise<null> {
  const settings = clientTlsSettings(new Map(Object.entries(options)), path => readFileSync(path))
  if (protocol === 'https') {
    const limits = { connectTimeoutMs: WAIT_MS, readTimeoutMs: WAIT_MS, bytesMax: 1 }
    const request = { url: new URL(`https://${host}:${port}`), headers: {}, body: null, tls: settings, ...limits }
    await createNodeWeb().request({ ...request, signal: new AbortController().signal })
    return null
  }
  const network = createNodeNetwork()
  const context = (await network.loadTls!()).createContext(settings)
  const plain = await network.connect({ host: LOOPBACK, port, timeoutMs: WAIT_MS })
  await firstData(await context.connect(plain, host, WAIT_MS))
  return null
}

async function asServer({ options }: TlsSetup, port: number, protocol: string): Promise<string> {
  using node = closing(await openListener(options))
  if (protocol === 'https') return node.principalOf('SSL', await firstRequest(node, port)).name
  const plain = await createNodeNetwork().connect({ host: LOOPBACK, port, timeoutMs: WAIT_MS })
  return node.principalOf('SSL', await firstData(node.server('SSL').accept(plain))).name
}

async function openListener(options: TlsSetup['options']): Promise<NodeTls> {
  const properties = {
    'process.roles': 'broker',
    'node.id': '1',
    'controller.quorum.voters': '2@localhost:3',
    'controller.listener.names': 'CONTROLLER',
    listeners: 'PLAINTEXT://localhost:1,SSL://localhost:2',
    'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,SSL:SSL,CONTROLLER:PLAINTEXT',
    'ssl.client.auth': 'none',
    ...options,
  }
  const started = brokerConfigFrom({ properties: new Map(Object.entries(properties)) })
  if (!started.ok) throw new Error(started.lines.join('\n'))
  const disk = { fileSize: (path: string) => readFileSync(path).length, readFile: (path: string) => readFileSync(path) }
  const ports = { clock: createNodeClock(), network: createNodeNetwork(), logger: keepingLogger(), disk }
  return openNodeTls(started.config, ports)
}

/** Returns the certificate of the client. */
async function firstData(connection: Connection): Promise<Buffer | null> {
  const seen = new Recorder()
  connection.start(seen)
  await seen.until(() => seen.bytes > 0 || seen.closed !== undefined)
  connection.destroy()
  if (seen.bytes === 0) throw seen.closed ?? new Error('the connection was closed')
  return seen.certificate ?? null
}

function firstRequest(node: NodeTls, port: number): Promise<Buffer | null> {
  const settings = node.settings('SSL', 'server')
  const plain = net.connect({ host: LOOPBACK, port, noDelay: true }).on('error', () => {})
  return new Promise<Buffer | null>((resolve, reject) => {
    let reason = 'the connection was closed'
    const logger = { ...keepingLogger(), info: (fields: object) => void (reason = JSON.stringify(fields)) }
    const serve = ({ socket }: { socket: net.Socket }) => {
      const secure = socket as tls.TLSSocket
      resolve(secure.authorized ? secure.getPeerCertificate().raw : null)
    }
    const server = createSecureServer({ clientAuth: settings.clientAuth, settings: () => settings }, {}, serve, logger)
    plain.once('connect', () => server.emit('connection', plain))
    plain.once('close', () => reject(new Error(reason)))
  }).finally(() => plain.destroy())
}
