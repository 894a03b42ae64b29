import { TopicPartitioner } from '../../../kafka-client/topic-partitioner.js'
import type { TopicImage } from '../../../metadata/image.js'
import type { Operation } from './operation.js'
import type { Warn } from './produce.js'
import type { InputRecord } from './record-input.js'

/** A topic gets a new image when it gains partitions or its nodes are reset, so no placer outlives its evidence. */
const placers = new WeakMap<TopicImage, KeyPlacer>()

export function keyPlacerOf(topic: TopicImage): KeyPlacer {
  if (!placers.has(topic)) placers.set(topic, new KeyPlacer(topic))
  return placers.get(topic)!
}

/** Chooses the partitions for `produce`. Tests call that in loops, so it reads only what others have written. */
class KeyPlacer {
  readonly #topic: TopicImage
  readonly #partitioner: TopicPartitioner
  /** The end offsets at the last read, plus the records since then that tell nothing new. */
  #knownEnds: number[]

  constructor(topic: TopicImage) {
    this.#topic = topic
    this.#partitioner = new TopicPartitioner(topic, topic.partitions.length)
    this.#knownEnds = topic.partitions.map(() => 0)
  }

  /** Returns the function that places `records`. It refuses no key, because tests often choose partitions. */
  async prepare(operation: Operation, records: readonly InputRecord[], warn: Warn) {
    const { name } = this.#topic
    if (records.some(({ key, partition }) => key !== null && partition === null)) await this.#catchUp(operation)
    return ({ key, partition: given }: InputRecord): number => {
      if (given !== null || key === null) return given ?? 0
      const { partition, doubt } = this.#partitioner.place(key)
      if (doubt) warn(`produce('${name}'): ${doubt.message}. Give each record a partition`, `keys in ${name}`)
      return partition
    }
  }

  onWritten(partition: number, records: readonly InputRecord[]): void {
    if (records.every(one => one.key === null || one.partition === null)) this.#knownEnds[partition]! += records.length
  }

  async #catchUp({ nodes, transport }: Operation): Promise<void> {
    const hosted = nodes.map(node => node.parts!.broker?.replicas.topics.byName(this.#topic.name)?.hosted)
    // The end of a partition without a replica in this process is unknown, which -1 stands for.
    const endOf = (at: number) => Math.max(-1, ...hosted.map(replicas => replicas?.[at]?.highWatermark ?? -1))
    const ends = this.#knownEnds.map((_, at) => endOf(at))
    if (ends.every((end, at) => end >= 0 && end === this.#knownEnds[at])) return
    await this.#partitioner.read(transport)
    this.#knownEnds = ends
  }
}
