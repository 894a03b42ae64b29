import { ErrorCode } from '#protocol/errors.js'
import { FindCoordinator } from '#protocol/messages/find-coordinator.js'
import type { Api, DecodedFields, Encodable, Fields } from '#protocol/schema.js'
import { PeerError } from '#src/peers/peer.js'
import type { World } from '../../world.js'
import type { Address, ClusterClient } from '../cluster-client.js'
import { isPassing, unexpected } from '../errors.js'

const LOST_ONE_IN = 25

/** The coordinator has moved, is loading or cannot be reached. */
export class Unavailable extends Error {}

/** Finds the coordinator of a group and sends requests to it. */
export class CoordinatorLink {
  readonly world: World
  readonly client: ClusterClient
  readonly groupId: string
  /** How often the coordinator was looked up. */
  lookups = 0
  /** A request got no response, so it may still arrive. */
  hasAbandonedRequest = false
  #coordinator: (Address & { readonly nodeId: number }) | null = null

  constructor(world: World, client: ClusterClient, groupId: string) {
    this.world = world
    this.client = client
    this.groupId = groupId
  }

  /** Rejects with Unavailable. */
  async ask<Q extends Fields, R extends Fields>(
    api: Api<Q, R>,
    version: number,
    request: Encodable<Q>,
  ): Promise<DecodedFields<R>> {
    try {
      this.#coordinator ??= await this.#find()
      const { nodeId } = this.#coordinator
      this.world.debug(this.client.clientId, `${api.name} to n${nodeId}`, request)
      const response = await this.client.askAt(this.#coordinator, api, version, request)
      // Faults of the network rarely hit the one response that has a new epoch or assignment.
      if (!this.world.isHealed && this.client.random.below(LOST_ONE_IN) === 0) {
        this.client.close()
        throw this.#forget()
      }
      this.world.debug(this.client.clientId, `${api.name} from n${nodeId}`, response)
      return response
    } catch (error) {
      if (!(error instanceof PeerError)) throw error
      this.hasAbandonedRequest ||= this.#coordinator !== null
      throw this.#forget()
    }
  }

  async #find() {
    const found = await this.client.ask(-1, FindCoordinator, 3, { key: this.groupId, keyType: 0 })
    this.expectNoError('FindCoordinator', found.errorCode)
    return found
  }

  #forget(): Unavailable {
    this.#coordinator = null
    this.lookups++
    return new Unavailable()
  }

  /** Throws Unavailable for errors that clients retry, and Violation for others. */
  expectNoError(what: string, code: number): void {
    if (code === ErrorCode.NONE) return
    throw isPassing(code) ? this.#forget() : unexpected(`${what} of ${this.client.clientId}`, code)
  }

  /**
   * Whether the next request goes to the real coordinator. A replaced one may still answer reads from its old state.
   */
  get isCurrent(): boolean {
    const partitions = this.world.truth.image.topics.byName('__consumer_offsets')?.partitions ?? []
    const hash = [...this.groupId].reduce((sum, letter) => (Math.imul(sum, 31) + letter.charCodeAt(0)) | 0, 0)
    return (
      this.#coordinator !== null && partitions[Math.abs(hash) % partitions.length]?.leader === this.#coordinator.nodeId
    )
  }
}
