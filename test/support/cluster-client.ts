import type { TestContext } from 'node:test'
import type { Api, DecodedFields, Encodable, Fields } from '#protocol/schema.js'
import { createDialer, type DialSecurity } from '#src/peers/dialer.js'
import { Peer } from '#src/peers/peer.js'
import { createNodeClock } from '#src/runtime/node/clock.js'
import { createNodeNetwork } from '#src/runtime/node/network.js'
import type { TlsSettings } from '#src/runtime/ports.js'

const network = createNodeNetwork()
const clock = createNodeClock()

interface ConnectChoices {
  readonly clientId?: string
  readonly connectTimeoutMs?: number
  readonly requestTimeoutMs?: number
  /** The settings for TLS and SASL authentication. By default, the connection uses neither. */
  readonly security?: DialSecurity
}

/** Connects to 'host:port', or to a port of 127.0.0.1. */
export function connectTo(address: string | number, { security, ...choices }: ConnectChoices = {}): Promise<Peer> {
  const [host = '', port = ''] = typeof address === 'number' ? ['127.0.0.1', address] : address.split(':')
  const dialer = security === undefined ? network : createDialer({ network, clock, security: () => security })
  const timeouts = { connectTimeoutMs: 60_000, requestTimeoutMs: 90_000 }
  return Peer.connect(dialer, clock, { host, port: Number(port), clientId: 'test', ...timeouts, ...choices })
}

/** Opens a connection that is closed after the test. */
export async function peerFor(t: TestContext, address: string | number, choices?: ConnectChoices): Promise<Peer> {
  const peer = await connectTo(address, choices)
  t.after(() => peer.close())
  return peer
}

/** Returns the TLS context of a client that trusts `ca`. */
export async function clientTls(ca: string, identities: TlsSettings['identities'] = []) {
  const settings = { minVersion: 'TLSv1.2', maxVersion: 'TLSv1.3', clientAuth: 'none', checksHost: true } as const
  return (await network.loadTls!()).createContext({ ...settings, cipherSuites: [], identities, trusted: [ca] })
}

/** Sends one request on a new connection, in the newest version by default. */
export async function askAddress<Q extends Fields, R extends Fields>(
  address: string | number,
  api: Api<Q, R>,
  request: Encodable<Q>,
  version = api.versions.to,
): Promise<DecodedFields<R>> {
  const peer = await connectTo(address)
  try {
    return await peer.send(api, version, request)
  } finally {
    peer.close()
  }
}
