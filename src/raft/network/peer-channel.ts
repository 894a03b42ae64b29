import { ErrorCode } from '#protocol/errors.js'
import type { Api, DecodedFields, Encodable, Fields } from '#protocol/schema.js'
import { PeerError } from '../../peers/peer.js'
import { isConnectionRefused, UnsupportedVersionError, VersionedPeer } from '../../peers/versioned-peer.js'
import type { Address } from '../../runtime/host-addresses.js'
import type { Clock, Millis, Network } from '../../runtime/ports.js'
import type { OutboundCall } from '../machine/raft-calls.js'
import { CallFailedError, type RaftChannel } from './channel.js'
import type { RequestSender } from './wire-calls.js'

export interface PeerChannelOptions {
  readonly network: Network
  readonly clock: Clock
  readonly clientId: string
  readonly connectTimeoutMs: Millis
  readonly requestTimeoutMs: Millis
  /** Called when a node answers a Vote or a Fetch with CLUSTER_AUTHORIZATION_FAILED. */
  readonly onDenied?: (() => void) | undefined
}

/**
 * Connections to the other quorum nodes, opened on demand. There are up to three per node: one for fetches, which may
 * long-poll, one for connectivity surveys, and one for all other requests.
 */
export class PeerChannel implements RaftChannel {
  readonly #options: PeerChannelOptions
  readonly #connections = new Map<string, Promise<VersionedPeer>>()
  #isClosed = false

  constructor(options: PeerChannelOptions) {
    this.#options = options
  }

  to(_nodeId: number, { host, port }: Address, api: OutboundCall['api'] | 'describeQuorum'): RequestSender {
    const kind = api === 'fetch' || api === 'fetchSnapshot' ? 'fetch' : api === 'describeQuorum' ? 'survey' : 'call'
    return { send: (schema, minVersion, request) => this.#send(host, port, kind, schema, minVersion, request) }
  }

  close(): void {
    this.#isClosed = true
    for (const connection of this.#connections.values()) {
      connection.then(
        peer => peer.close(),
        () => {},
      )
    }
    this.#connections.clear()
  }

  async #send<Q extends Fields, R extends Fields>(
    host: string,
    port: number,
    kind: string,
    api: Api<Q, R>,
    minVersion: number,
    request: Encodable<Q>,
  ): Promise<DecodedFields<R>> {
    const name = `${host}:${port}/${kind}`
    let connection = this.#connect(name, host, port)
    try {
      if ((await connection).isClosed) {
        // The connection broke while it was idle, which does not mean that the node failed. Connect again.
        if (this.#connections.get(name) === connection) this.#connections.delete(name)
        connection = this.#connect(name, host, port)
      }
      const response = await (await connection).send(api, minVersion, request)
      const isDenied = (response as { errorCode?: number }).errorCode === ErrorCode.CLUSTER_AUTHORIZATION_FAILED
      if (isDenied && (api.name === 'Vote' || api.name === 'Fetch')) this.#options.onDenied?.()
      return response
    } catch (error) {
      if (error instanceof UnsupportedVersionError) {
        // Every controller version serves Vote, so a peer that lacks it is not a controller listener.
        if (error.isApiMissing && api.name === 'Vote')
          throw new CallFailedError('disconnected', 'that is no controller listener')
        throw new CallFailedError('unsupportedVersion', error.message)
      }
      if (this.#connections.get(name) === connection) this.#connections.delete(name)
      throw new CallFailedError(isConnectionRefused(error) ? 'refused' : 'disconnected', (error as Error).message)
    }
  }

  #connect(name: string, host: string, port: number): Promise<VersionedPeer> {
    if (this.#isClosed) return Promise.reject(new PeerError('the node is stopping'))
    const known = this.#connections.get(name)
    if (known !== undefined) return known
    const { network, clock } = this.#options
    const connection = VersionedPeer.connect(network, clock, { ...this.#options, host, port })
    this.#connections.set(name, connection)
    return connection
  }
}
