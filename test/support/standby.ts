/** Leaves in a cluster what mirrors and restores leave there, in any state and without running them. */
import type { CopyWriter } from '#src/config/copy-writer.js'
import {
  encodeMirrorMark,
  type MirrorMark,
  mirrorGroupOf,
  mirrorTopicOf,
} from '#src/kafka-client/admin/mirror-marks.js'
import { createCopy, newCopyWriter } from '#src/kafka-client/copies/copy-topics.js'
import { commit } from '../src/services/metrics/requests.js'
import { clientOf } from './clients/kafka-client.js'

/** Creates the mirror `east`, with the topic `mirrored`. It has no mark until `report` is called. */
export async function stageStandby(bootstrapServer: string) {
  const client = await clientOf(bootstrapServer)
  const create = (name: string, writer: CopyWriter) =>
    createCopy(client, { name, partitions: 1, replicationFactor: 1, options: new Map() }, writer)
  const writer = newCopyWriter('mirror', 'east', null)
  await create(mirrorTopicOf('east'), writer)
  return {
    client,
    writer,
    topicId: await create('mirrored', writer),
    beginRestore: (topic: string) => create(topic, newCopyWriter('restore', 'nightly', null)),
    report: (timeMs: number, changes: Partial<MirrorMark> = {}) => {
      const counts = { lagRecords: 0, partitions: 1, stoppedPartitions: 0, problems: 0 }
      const mark = {
        reportedMs: timeMs,
        currentMs: timeMs,
        source: 'east:9092',
        isFirstCopy: false,
        firstProblem: null,
      }
      const metadata = encodeMirrorMark({ ...counts, ...mark, ...changes })
      return commit(bootstrapServer, mirrorGroupOf('east'), mirrorTopicOf('east'), [0], metadata)
    },
    [Symbol.dispose]: () => client.close(),
  }
}
