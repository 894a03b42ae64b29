/*
 * The suite judges commands by the metadata log on the disk of the active controller. Unlike polling, the log shows
 * every state that the cluster had, however short, and it does not depend on the code with which commands read a cluster.
 */

import { batchPositions, isControl, maxTimestamp } from '#protocol/records/batch.js'
import { readRecords } from '#protocol/records/reader.js'
import { type MetadataImage, type PartitionImage, ResourceType } from '#src/metadata/image.js'
import { decodeFrame } from '#src/metadata/record-frame.js'
import { MetadataState } from '#src/metadata/state/metadata-state.js'
import type { TestNode } from '../../harness/node.js'
import { readMetadataBytes } from '../../support/system/segment-files.js'

/** A partition after a change, which for a new partition is its creation. */
export interface PartitionChange {
  readonly offset: number
  readonly timestamp: number
  readonly topic: string
  readonly partition: number
  readonly before: PartitionImage | undefined
  readonly after: PartitionImage
}

export interface MetadataLog {
  readonly image: MetadataImage
  /** The offset after the last record. */
  readonly end: number
  readonly changes: readonly PartitionChange[]
}

/** Replays the whole log of a node. Its beginning must not have been deleted. */
export function readMetadataLog(node: TestNode): MetadataLog {
  const bytes = readMetadataBytes(node.data)
  const image = new MetadataState()
  const changes: PartitionChange[] = []
  let end = 0
  for (const position of batchPositions(bytes)) {
    if (isControl(bytes, position)) continue
    const timestamp = maxTimestamp(bytes, position)
    for (const { offset, value } of readRecords(bytes, position)) {
      image.replay(decodeFrame(Buffer.from(value!)))
      end = offset + 1
      for (const { name: topic, partitions, before, after } of image.takeDelta().topics.values()) {
        for (const partition of partitions) {
          const states = { before: before?.partitions[partition], after: after!.partitions[partition]! }
          changes.push({ offset, timestamp, topic, partition, ...states })
        }
      }
    }
  }
  return { image, end, changes }
}

export function partitionsOf(image: MetadataImage): (PartitionImage & { readonly name: string })[] {
  return [...image.topics.all()].flatMap(({ name, partitions }) =>
    partitions.map((partition, index) => ({ ...partition, name: `${name}-${index}` })),
  )
}

export function isMoving({ addingReplicas, removingReplicas }: PartitionImage): boolean {
  return addingReplicas.length + removingReplicas.length > 0
}

/** The dynamic options of all topics and brokers, as `topic orders: name=value`. */
export function dynamicOptionsOf({ configs }: MetadataImage): string[] {
  const types = [
    ['topic', ResourceType.TOPIC],
    ['broker', ResourceType.BROKER],
  ] as const
  const lines = types.flatMap(([word, type]) =>
    configs.resourceNames(type).flatMap(resource => {
      return [...configs.of(type, resource)].map(([name, value]) => `${word} ${resource}: ${name}=${value}`)
    }),
  )
  return lines.sort()
}
