import type { Api, DecodedFields, Encodable, Fields } from '#protocol/schema.js'
import { Peer } from '#src/peers/peer.js'
import { createNodeClock } from '#src/runtime/node/clock.js'
import { createNodeNetwork } from '#src/runtime/node/network.js'

const network = createNodeNetwork()
const clock = createNodeClock()

export function connectTo(address: string): Promise<Peer> {
  const [host = '', port = ''] = address.split(':')
  const timeouts = { connectTimeoutMs: 60_000, requestTimeoutMs: 90_000 }
  return Peer.connect(network, clock, { host, port: Number(port), clientId: 'test', ...timeouts })
}

/** Sends one request to 'host:port' on a new connection, in the newest version by default. */
export async function askAddress<Q extends Fields, R extends Fields>(
  address: string,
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
