import * as batch from '#protocol/records/batch.js'
import { coordinatorEpochOf, readControlMarker } from '#protocol/records/control.js'
import { Violation } from './history.js'
import type { LoggedBatch, LogWatcher } from './logs.js'

interface Identity {
  readonly producerId: number
  readonly producerEpoch: number
}

interface LateBatch {
  readonly partition: string
  readonly found: LoggedBatch
  readonly text: string
}

interface Marker {
  readonly partition: string
  readonly found: LoggedBatch
  readonly producerId: number
  readonly coordinatorEpoch: number
}

/**
 * Fenced producers write nothing: once a producer has received its id and epoch from InitProducerId, no batch of an
 * earlier producer with the same transactional id is appended to a log. An old leader may still append one, but then
 * truncates it. The same holds for coordinators: no marker of a producer follows one of a newer coordinator.
 */
export class FencingChecker {
  /** The transactional id of each producer id. */
  readonly #owners = new Map<number, string>()
  readonly #newest = new Map<string, Identity>()
  readonly #known = new Set<string>()
  readonly #written = new Set<string>()
  readonly #markers: Marker[] = []
  readonly #late: LateBatch[] = []

  /** InitProducerId returned this identity. */
  started(transactionalId: string, identity: Identity): void {
    const { producerId, producerEpoch } = identity
    const key = `${producerId} ${producerEpoch}`
    if (this.#known.has(key)) {
      const text = `two producers with id ${transactionalId} have producer id ${producerId} and epoch ${producerEpoch}`
      throw new Violation(`fenced producers write nothing: ${text}`)
    }
    this.#known.add(key)
    const owner = this.#owners.get(producerId)
    if (owner !== undefined && owner !== transactionalId) {
      throw new Violation(`duplicate producer id ${producerId} of ${owner} and ${transactionalId}`)
    }
    this.#owners.set(producerId, transactionalId)
    const newest = this.#newest.get(transactionalId)
    // Responses can arrive out of order.
    if (newest?.producerId === producerId && newest.producerEpoch > producerEpoch) return
    this.#newest.set(transactionalId, identity)
  }

  /** A node wrote a batch. The first one to do so is the leader. */
  written(partition: string, found: LoggedBatch, buffer: Uint8Array, position: number): void {
    const producerId = batch.producerId(buffer, position)
    const owner = this.#owners.get(producerId)
    if (owner === undefined) return
    const key = `${partition} ${found.baseOffset} ${found.leaderEpoch}`
    if (this.#written.has(key)) return
    this.#written.add(key)
    if (batch.isControl(buffer, position)) {
      const value = readControlMarker(buffer, position)?.value
      if (value) this.#markers.push({ partition, found, producerId, coordinatorEpoch: coordinatorEpochOf(value) })
      return
    }
    const producerEpoch = batch.producerEpoch(buffer, position)
    const newest = this.#newest.get(owner)!
    if (newest.producerId === producerId && newest.producerEpoch <= producerEpoch) return
    const text =
      `${partition} has a batch of ${owner} with epoch ${producerEpoch} at offset ${found.baseOffset}, ` +
      `written after epoch ${newest.producerEpoch} had started`
    this.#late.push({ partition, found, text })
  }

  /** Call at the end, when all replicas are equal. */
  checkAll(logs: LogWatcher, nodeIds: readonly number[]): void {
    const isThere = ({ partition, found }: LateBatch | Marker): boolean =>
      nodeIds.some(nodeId => logs.log(nodeId, partition)?.find(found.baseOffset)?.leaderEpoch === found.leaderEpoch)
    const late = this.#late.find(isThere)
    if (late !== undefined) throw new Violation(`fenced producers write nothing: ${late.text}`)
    const newest = new Map<string, number>()
    const markers = this.#markers.filter(isThere).sort((a, b) => a.found.baseOffset - b.found.baseOffset)
    for (const { partition, found, producerId, coordinatorEpoch } of markers) {
      const key = `${partition} ${producerId}`
      if (coordinatorEpoch < (newest.get(key) ?? -1)) {
        const text = `${partition} has a marker of the replaced coordinator ${coordinatorEpoch} at offset ${found.baseOffset}`
        throw new Violation(`fenced producers write nothing: ${text}`)
      }
      newest.set(key, coordinatorEpoch)
    }
  }
}
