import type { MemberView } from '../../checkers/assignments.js'
import { type GroupPlan, HEARTBEAT_MS } from '../../group-plan.js'
import { type CoordinatorLink, Unavailable } from './coordinator-link.js'
import { type GroupMembership, PartitionsLost, partitionNames, Refused } from './membership.js'

/** What a member does with its partitions. */
export interface Worker {
  readonly owned: readonly string[]
  /** The coordinator has sent an assignment. */
  assign(partitions: readonly string[]): void
  lose(): void
  /** Works between two heartbeats. */
  work(): Promise<void>
  /** Stops in order, or like a process that crashes. */
  stop(isOrderly: boolean): Promise<void>
}

export interface Incarnation {
  readonly membership: GroupMembership
  readonly worker: Worker
}

/** An application that joins a group, freezes, leaves or crashes, and starts again, until the faults end. */
export class Member {
  readonly #link: CoordinatorLink
  readonly #plan: GroupPlan
  readonly #create: (memberId: string) => Incarnation
  #current: Incarnation | null = null

  constructor(link: CoordinatorLink, plan: GroupPlan, create: (memberId: string) => Incarnation) {
    this.#link = link
    this.#plan = plan
    this.#create = create
  }

  get view(): MemberView {
    const { world, client } = this.#link
    const { membership, worker } = this.#current ?? {}
    const subscribed = [...world.truth.image.topics.all()]
      .filter(({ name }) => membership?.subscribes(name))
      .flatMap(({ name, partitions }) => partitionNames(name, partitions.keys()))
    return { name: client.clientId, epoch: membership?.epoch ?? 0, subscribed, owned: worker?.owned ?? [] }
  }

  async run(isOver: () => boolean): Promise<void> {
    const { client, world, groupId } = this.#link
    const { clock, random } = client
    for (let number = 0; !isOver(); number++) {
      const incarnation = this.#create(`${client.clientId}.${number}`)
      this.#current = incarnation
      const end = clock.now() + 2 * random.next() * this.#plan.lifeMs
      const isRefused = await this.#live(incarnation, () => isOver() || (!world.isHealed && clock.now() > end))
      this.#current = null
      const isOrderly = !isRefused && random.below(3) > 0
      if (!isRefused) world.coverage.count(`${groupId} member ${isOrderly ? 'left' : 'crashed'}`)
      await incarnation.worker.stop(isOrderly).catch(ignoreExpected)
      if (isOrderly) await incarnation.membership.leave().catch(ignoreExpected)
      client.close()
      await client.pause(world.isHealed ? HEARTBEAT_MS : random.pick([50, 500, this.#plan.sessionMs]))
    }
  }

  /** Returns whether the coordinator has refused the member. */
  async #live({ membership, worker }: Incarnation, isOver: () => boolean): Promise<boolean> {
    const { client, world } = this.#link
    while (!isOver()) {
      if (!world.isHealed && client.random.below(30) === 0) this.#freezeSoon()
      if (!world.isHealed && client.random.below(30) === 0) membership.resubscribe()
      try {
        const assignment = await membership.heartbeat(worker.owned)
        if (assignment !== null) worker.assign(assignment)
        await client.pause(assignment === null ? HEARTBEAT_MS : HEARTBEAT_MS / 4)
        await worker.work()
      } catch (error) {
        if (error instanceof Refused) return true
        ignoreExpected(error)
        if (error instanceof PartitionsLost) worker.lose()
        await client.pause(error instanceof Unavailable ? HEARTBEAT_MS : 20)
      }
    }
    return false
  }

  /** Like a long garbage collection: while a request is under way, or between two. */
  #freezeSoon(): void {
    const { client, world, groupId } = this.#link
    const { random, process } = client
    const ms = this.#plan.sessionMs * 2 * random.next()
    world.scheduler.after(random.pick([0, HEARTBEAT_MS]) * random.next(), null, 'freeze', () => {
      world.note(process.name, `frozen for ${Math.round(ms)} ms`)
      world.coverage.count(`${groupId} member frozen`)
      process.busyUntil = Math.max(process.busyUntil, world.scheduler.now + ms)
    })
  }
}

function ignoreExpected(error: unknown): void {
  if (!(error instanceof Unavailable || error instanceof PartitionsLost || error instanceof Refused)) throw error
}
