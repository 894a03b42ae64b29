import { buildBatch } from '#protocol/records/build.js'
import type { Acknowledgement } from '#src/share-delivery/partition/acknowledge.js'
import { ask, NOW, type Step, untilLed } from '../step.js'
import { topicsOf } from '../transactions/producer.js'

/** Kafka builds these lists from hash tables. */
const sort = ['responses', 'partitions']
const FIRST_PARTITION = '/responses/0/partitions/0'

/**
 * For each fetch that is to get records. Kafka unlocks a partition only after it has responded to the previous fetch,
 * and until then a fetch that does not wait gets nothing.
 */
export const WAIT = { maxWaitMs: 8000 }

export function range(firstOffset: number, lastOffset: number, ...acknowledgeTypes: number[]): Acknowledgement {
  return { firstOffset, lastOffset, acknowledgeTypes }
}

/** Steps for a topic and a share group of the same name. Leaders do not check membership, so nobody joins. */
export class Queue {
  readonly name: string
  readonly topicId: string

  constructor(name: string) {
    this.name = `queue-${name}`
    this.topicId = `$${this.name}`
  }

  create(options: Readonly<Record<string, string>> = {}, startOffset = 0, partitions = 1): Step[] {
    const key = { keyType: 2, coordinatorKeys: ['any:AAAAAAAAAAAAAAAAAAABAA:0'] }
    const configs = Object.entries(options).map(([name, value]) => ({ name, value, configOperation: 0 }))
    return [
      // A broker that knows the topic knows the options, too.
      ask('IncrementalAlterConfigs', 1, { resources: [{ resourceType: 32, resourceName: this.name, configs }] }),
      ...topicsOf({ [this.name]: partitions }),
      ...untilLed(this.name, partitions),
      ask('FindCoordinator', 6, key, { retry: { pointer: '/coordinators/0/errorCode', until: 0 } }),
      ...Array.from({ length: partitions }, (_, partition) => this.initialize(1, startOffset, partition)),
    ]
  }

  initialize(stateEpoch: number, startOffset: number, partition = 0): Step {
    const retry = { pointer: '/results/0/partitions/0/errorCode', until: 0 }
    return ask('InitializeShareGroupState', 0, this.#ofState({ partition, stateEpoch, startOffset }), { retry })
  }

  /** What the leader has written. */
  stored(): Step[] {
    const request = this.#ofState({ partition: 0, leaderEpoch: 0 })
    const step = { about: this.name }
    return [ask('ReadShareGroupState', 0, request, step), ask('ReadShareGroupStateSummary', 1, request, step)]
  }

  #ofState(partition: object): object {
    return { groupId: this.name, topics: [{ topicId: this.topicId, partitions: [partition] }] }
  }

  /** One batch of each size. */
  produce(sizes: readonly number[], index = 0, ageMs = 0): Step[] {
    return sizes.map(length => {
      const records = Array.from({ length }, () => ({ timestamp: NOW - ageMs, key: null, value: Buffer.from('v') }))
      const partitionData = [{ index, records: { hex: buildBatch({ records }).toString('hex') } }]
      return ask('Produce', 12, { acks: -1, timeoutMs: 10_000, topicData: [{ name: this.name, partitionData }] })
    })
  }

  /** The field `topics` of both requests. */
  topics(acknowledgementBatches: readonly Acknowledgement[] = [], partitionIndex = 0, topicId = this.topicId) {
    return [{ topicId, partitions: [{ partitionIndex, acknowledgementBatches }] }]
  }
}

/** A member with its own connection. It counts session epochs, except in requests that name one. */
export class Member {
  readonly id: string
  readonly on: string
  readonly #queue: Queue
  readonly #version: number
  readonly #step: Step
  #epoch = 1

  constructor(queue: Queue, id: string, version = 2, step: Step = {}) {
    this.id = id
    this.on = `${queue.name}-${id}`
    this.#queue = queue
    this.#version = version
    this.#step = step
  }

  /** Opens a session with partition 0, and waits until that is loaded. */
  open(more: object = {}, step: Step = {}): Step {
    this.#epoch = 1
    const request = { shareSessionEpoch: 0, topics: this.#queue.topics(), minBytes: 0, ...WAIT, ...more }
    return this.fetch(request, step)
  }

  /** Opens sessions until records from this offset on arrive. */
  openUntil(offset: number, more: object = {}): Step {
    return this.open(more, { retry: { pointer: `${FIRST_PARTITION}/acquiredRecords/0/firstOffset`, until: offset } })
  }

  fetch(more: object = {}, step: Step = {}): Step {
    const defaults = { maxWaitMs: 0, minBytes: 1, maxBytes: 1_000_000, maxRecords: 500, batchSize: 500 }
    return this.#ask('ShareFetch', { ...defaults, ...more }, step)
  }

  acknowledge(batches: readonly Acknowledgement[], more: object = {}): Step {
    return this.#ask('ShareAcknowledge', { topics: this.#queue.topics(batches), ...more }, {})
  }

  #ask(api: string, request: object, step: Step): Step {
    const epoch = 'shareSessionEpoch' in request ? {} : { shareSessionEpoch: this.#epoch++ }
    const whole = { groupId: this.#queue.name, memberId: this.id, ...epoch, ...request }
    return ask(api, this.#version, whole, { on: this.on, sort, ...this.#step, ...step })
  }
}
