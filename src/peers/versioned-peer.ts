import { ErrorCode } from '#protocol/errors.js'
import { ApiVersions } from '#protocol/messages/api-versions.js'
import type { Api, DecodedFields, Encodable, Fields } from '#protocol/schema.js'
import type { Clock } from '../runtime/ports.js'
import { Peer, PeerError, type PeerOptions } from './peer.js'
import type { PeerNetwork } from './reachability.js'

/** The peer does not serve an API, or not in the required versions. */
export class UnsupportedVersionError extends Error {
  override readonly name = 'UnsupportedVersionError'
  /** Whether the peer serves no version of the API at all. */
  readonly isApiMissing: boolean

  constructor(message: string, isApiMissing = false) {
    super(message)
    this.isApiMissing = isApiMissing
  }
}

/** The objects that a connection needs to report the reachability of its peer. */
interface Watch {
  readonly network: PeerNetwork
  readonly clock: Clock
  readonly options: PeerOptions
}

type ApiVersionRanges = ReadonlyMap<number, { readonly min: number; readonly max: number }>

/** A connection to a peer whose API versions are known. */
export class VersionedPeer {
  readonly #peer: Peer
  readonly #versions: ApiVersionRanges
  readonly #watch: Watch
  #isClosedByOwner = false

  private constructor(peer: Peer, versions: ApiVersionRanges, watch: Watch) {
    this.#peer = peer
    this.#versions = versions
    this.#watch = watch
  }

  /** Connects and requests the API versions. Rejects with PeerError. */
  static async connect(network: PeerNetwork, clock: Clock, options: PeerOptions): Promise<VersionedPeer> {
    const beganAt = clock.now()
    let peer: Peer | null = null
    try {
      peer = await Peer.connect(network, clock, { ...options, onEnd: () => network.reachability?.ended() })
      network.silence?.watch(peer, options)
      const asked = { clientSoftwareName: 'ottla', clientSoftwareVersion: '1' }
      const response = await peer.send(ApiVersions, 3, asked)
      if (response.errorCode !== ErrorCode.NONE) throw new PeerError(`${peer.address} rejected ApiVersions`)
      const versions = new Map(response.apiKeys.map(api => [api.apiKey, { min: api.minVersion, max: api.maxVersion }]))
      return new VersionedPeer(peer, versions, { network, clock, options })
    } catch (error) {
      peer?.close()
      network.reachability?.failed(options, (error as Error).message, beganAt)
      throw error
    }
  }

  get address(): string {
    return this.#peer.address
  }

  get isClosed(): boolean {
    return this.#peer.isClosed
  }

  /**
   * Sends a request in the highest version that both sides support. Rejects with PeerError, or with
   * UnsupportedVersionError if that version is below `minVersion`.
   */
  async send<Q extends Fields, R extends Fields>(
    api: Api<Q, R>,
    minVersion: number,
    request: Encodable<Q>,
  ): Promise<DecodedFields<R>> {
    const { network, clock, options } = this.#watch
    const beganAt = clock.now()
    const range = this.#versions.get(api.key)
    const version = Math.min(range?.max ?? -1, api.versions.to)
    if (range === undefined || version < Math.max(range.min, minVersion, api.versions.from)) {
      const message = `${this.address} does not support ${api.name} version ${minVersion} or later`
      // Report a peer without this API as unreachable: we may have reached the wrong kind of listener.
      if (range === undefined) network.reachability?.failed(options, message, beganAt)
      throw new UnsupportedVersionError(message, range === undefined)
    }
    try {
      const response = await this.#peer.send(api, version, request)
      network.reachability?.responded(options)
      return response
    } catch (error) {
      if (error instanceof PeerError && !this.#isClosedByOwner)
        network.reachability?.failed(options, error.message, beganAt)
      throw error
    }
  }

  close(): void {
    this.#isClosedByOwner = true
    this.#peer.close()
  }

  reset(): void {
    this.#isClosedByOwner = true
    this.#peer.reset()
  }

  abort(why: string): void {
    this.#isClosedByOwner = true
    this.#peer.abort(why)
  }
}

/** The error codes that mean a peer is down. ENOTFOUND counts because a stopped container loses its DNS name. */
const NOT_LISTENING: readonly unknown[] = ['ECONNREFUSED', 'ENOTFOUND']

/** Whether a connection failed because nothing listens at the address. Looks through the causes of the error. */
export function isConnectionRefused(error: unknown): boolean {
  for (let at = error; at instanceof Error; at = at.cause) {
    if (NOT_LISTENING.includes((at as NodeJS.ErrnoException).code)) return true
  }
  return false
}
