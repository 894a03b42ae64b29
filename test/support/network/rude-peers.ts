/**
 * Misbehaving peers on real sockets.
 * They half-close, reset, stall or vanish at moments that a random seed determines.
 */

import { once } from 'node:events'
import net from 'node:net'
import type { TestContext } from 'node:test'
import { setTimeout as pause } from 'node:timers/promises'
import tls from 'node:tls'
import type { SeededRandom } from '../random.js'
import { resetConnection } from './reset.js'

export const MANNERS = ['half-close', 'reset', 'stall', 'vanish'] as const
export type Manner = (typeof MANNERS)[number]

/** The longest time for which a peer leaves its responses unread. */
const STALL_MS_MAX = 160
/** A relay misbehaves after it has passed on at most this many bytes of a connection's responses. */
const RELAYED_BYTES_MAX = 8_000_000

export interface Conversation {
  readonly port: number
  /** The CA certificate that the peer trusts, or null for a connection without TLS. */
  readonly ca: string | null
  readonly requests: Buffer
  /** The peer closes the connection when it has this many responses. */
  readonly responses: number
  /** How the peer misbehaves. If this is absent, the peer reads its responses at once. */
  readonly rudeness?: { readonly manner: Manner; readonly random: SeededRandom }
}

/** Sends requests on a new connection, and resolves with all bytes that the peer has received. */
export async function converse({ port, ca, requests, responses, rudeness }: Conversation): Promise<Buffer> {
  const plain = net.connect({ port, host: '127.0.0.1', allowHalfOpen: true }).on('error', () => {})
  const socket = ca === null ? plain : tls.connect({ socket: plain, host: '127.0.0.1', ca }).on('error', () => {})
  await once(socket, ca === null ? 'connect' : 'secureConnect')
  const closed = new Promise(resolve => socket.once('close', resolve))
  socket.pause().write(requests)
  if (rudeness !== undefined) await misbehave(socket, plain, rudeness.manner, rudeness.random)

  const chunks: Buffer[] = []
  let [bytes, frameEnd, frames] = [0, 0, 0]
  socket.on('end', () => socket.destroy())
  socket.on('data', (chunk: Buffer) => {
    chunks.push(chunk)
    bytes += chunk.length
    while (frames < responses && bytes >= frameEnd + 4) {
      frameEnd += 4 + Buffer.concat(chunks, frameEnd + 4).readUInt32BE(frameEnd)
      frames++
    }
    if (frames === responses && bytes >= frameEnd) socket.destroy()
  })
  socket.resume()
  await closed
  return Buffer.concat(chunks)
}

/** Leaves a paused socket unread for a while, and meanwhile does what `manner` says. */
async function misbehave(socket: net.Socket, plain: net.Socket, manner: Manner, random: SeededRandom): Promise<void> {
  await pause(random.below(STALL_MS_MAX / 8))
  if (manner === 'half-close') socket.end()
  else if (manner === 'vanish') socket.destroy()
  else if (manner === 'reset') resetConnection(plain)
  await pause(STALL_MS_MAX / 2 + random.below(STALL_MS_MAX / 2))
}

/**
 * Routes the connections between the nodes of this process through a relay, except those to `sparedPorts`. The relay
 * misbehaves once per connection, towards both ends. The returned object counts these interruptions.
 */
export async function relayRudely(t: TestContext, sparedPorts: readonly number[], random: SeededRandom) {
  const targets = new Map<net.Socket, number>()
  const counts = { interruptions: 0 }
  const relay = net.createServer(follower => {
    const port = [...targets].findLast(([socket]) => socket.localPort === follower.remotePort)?.[1]
    if (port === undefined) return void follower.destroy()
    const leader = net.connect({ port, host: '127.0.0.1', allowHalfOpen: true })
    follower.on('data', chunk => leader.writable && leader.write(chunk))
    follower.on('error', () => {}).on('close', () => leader.destroy())
    leader.on('error', () => resetConnection(follower)).on('end', () => follower.end())
    leader.on('close', () => follower.end())
    let bytesLeft = random.below(RELAYED_BYTES_MAX)
    leader.on('data', chunk => {
      if (follower.writable) follower.write(chunk)
      if ((bytesLeft -= chunk.length) > 0) return
      bytesLeft = Infinity
      counts.interruptions++
      const manner = random.pick(MANNERS)
      void misbehave(leader.pause(), leader, manner, random).then(() => leader.resume())
    })
  })
  await once(relay.listen(0, '127.0.0.1').unref(), 'listening')
  t.after(() => void relay.close())

  const { connect } = net.Socket.prototype
  t.mock.method(net.Socket.prototype, 'connect', function (this: net.Socket, ...args: unknown[]) {
    const options = args[0] as net.TcpSocketConnectOpts
    // Recognize the nodes' connections by their `lookup` option, which the test's own clients do not pass.
    if (options.lookup !== undefined && !sparedPorts.includes(options.port)) {
      targets.set(this, options.port)
      args[0] = { ...options, port: (relay.address() as net.AddressInfo).port }
    }
    return Reflect.apply(connect, this, args)
  })
  return counts
}
