import type { MetadataRecord } from '#src/metadata/record.js'
import type { SimNode } from '../node.js'
import type { SimProcess } from '../process.js'
import type { World } from '../world.js'
import { Violation } from './history.js'

/** A node must notice a pause of this length. */
const PAUSE_MS_MIN = 1100
const NO_LEADER_CHANGE = -2

/**
 * A leader that was replaced while its process stood still must not acknowledge records that only it has, because it
 * will truncate them. The check uses the committed metadata, the files and the responses that clients get.
 */
export class PauseChecker {
  readonly #world: World
  /** The partitions that a process has lost during a pause and has not led since, as `TOPIC_ID-INDEX`. */
  readonly #lost = new WeakMap<SimProcess, Set<string>>()

  constructor(world: World) {
    this.#world = world
  }

  /** Call with each committed record, before it is replayed. */
  committing({ type, value }: MetadataRecord): void {
    if (type !== 'PartitionChangeRecord' || value.leader === NO_LEADER_CHANGE) return
    const { nodes, truth, scheduler, coverage } = this.#world
    const key = `${value.topicId}-${value.partitionId}`
    const before = truth.image.topics.partitionById(value.topicId, value.partitionId)?.leader
    for (const { id, process } of nodes) {
      if (process === null) continue
      const isPaused = process.busyUntil > scheduler.now && scheduler.now - process.busySince >= PAUSE_MS_MIN
      if (id === value.leader) this.#lost.get(process)?.delete(key)
      else if (id === before && isPaused) {
        this.#lost.set(process, (this.#lost.get(process) ?? new Set<string>()).add(key))
        coverage.count('leader replaced during its pause')
      }
    }
  }

  /** A node sends a successful result for a batch with acks=1. */
  acknowledging({ id, process }: SimNode, topic: string, index: number, baseOffset: number): void {
    const { nodes, truth, scheduler, logs } = this.#world
    const name = `${topic}-${index}`
    const check = (): void => {
      const image = truth.image.topics.byName(topic)
      if (!this.#lost.get(process!)?.has(`${image?.id}-${index}`)) return
      const { leader } = image!.partitions[index]!
      const crcOn = (nodeId: number) => logs.log(nodeId, name)?.find(baseOffset)?.crc
      if (leader < 0 || nodes.some(other => other.id !== id && crcOn(other.id) === crcOn(id))) return
      const text = `node ${id} acknowledges offset ${baseOffset} of ${name}, which node ${leader} leads and lacks`
      throw new Violation(`a paused leader confirms before it acknowledges: ${text}`)
    }
    // A process that a write has blocked is ahead of the others. Its response leaves when they have reached that time.
    if (process!.busyUntil > scheduler.now) scheduler.at(process!.busyUntil, null, 'acknowledged', check)
    else check()
  }
}
