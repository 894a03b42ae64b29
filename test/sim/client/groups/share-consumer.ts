import { QUEUE_TOPIC } from '../../group-plan.js'
import type { Worker } from './member.js'
import { indexOf, topicOf } from './membership.js'
import { ShareSession, type ShareSessionParts } from './share-session.js'

/** Fetches the assigned partitions of the queue from their leaders, independently of the heartbeats. */
export class ShareConsumer implements Worker {
  owned: readonly string[] = []
  readonly #parts: ShareSessionParts
  readonly #running: Promise<unknown>
  #state: 'running' | 'closing' | 'crashed' = 'running'

  constructor(parts: ShareSessionParts) {
    this.#parts = parts
    const { world, client } = parts
    this.#running = Promise.all(world.nodes.map(({ id }) => world.spawn(client.process, () => this.#fetchFrom(id))))
  }

  assign(partitions: readonly string[]): void {
    this.owned = partitions
  }

  lose(): void {
    this.owned = []
  }

  /** The indexes of the assigned partitions that have records. */
  get #queue(): number[] {
    return this.owned.filter(name => topicOf(name) === QUEUE_TOPIC).map(indexOf)
  }

  #leaderOf(partition: number): number {
    return this.#parts.client.place(QUEUE_TOPIC, partition)?.leaderId ?? -1
  }

  async work(): Promise<void> {
    if (this.#queue.some(index => this.#leaderOf(index) < 0)) await this.#parts.client.refreshQuietly([QUEUE_TOPIC])
  }

  async #fetchFrom(nodeId: number): Promise<void> {
    const { client } = this.#parts
    const session = new ShareSession(this.#parts, nodeId)
    while (this.#state === 'running') {
      const partitions = this.#queue.filter(index => this.#leaderOf(index) === nodeId)
      if (!(await session.poll(partitions))) await client.refreshQuietly([QUEUE_TOPIC])
      await client.pause(session.hasRecords ? client.random.pick([5, 100]) : 200)
    }
    if (this.#state === 'closing') await session.close()
  }

  async stop(isOrderly: boolean): Promise<void> {
    this.#state = isOrderly ? 'closing' : 'crashed'
    if (!isOrderly) this.#parts.client.close()
    await this.#running
    this.#parts.client.close()
  }
}
