import { ANSWER_TAG, type AnswerFields, QUESTION_TAG, type Question } from '#protocol/ottla/peer-tag.js'
import { Examiner } from '#src/repair/examiner.js'
import type { ReplicaRepairParts } from '#src/repair/replica-repair.js'
import type { Partition } from '#src/replication/partition/partition.js'
import { type Rig, startMs } from '../../storage/support.js'
import { keepingLogger } from '../../support/quiet-logger.js'

/** Returns what a peer answers, or null if it is silent. */
export type Answering = (question: Question, nodeId: number) => AnswerFields | null

/** Makes a log the replica of node 1, which follows node 2. The tests may change `partition`, `parts` and `time`. */
export function amongPeers({ log, directory }: Rig, answer: Answering = () => null, replicas = [1, 2]) {
  const asked: Question[] = []
  const call = async (nodeId: number, _api: unknown, _version: number, request: object) => {
    asked.push(QUESTION_TAG.read(request)!)
    const fields = answer(asked.at(-1)!, nodeId)
    if (fields === null) throw new Error('no answer')
    return ANSWER_TAG.write(fields)
  }
  const time = { ms: 0 }
  const now = () => time.ms
  const logger = keepingLogger()
  const parts = {
    nodeId: 1,
    peers: { call },
    image: () => ({ cluster: { broker: () => ({ features: [{ name: 'ottla.integrity:a' }] }) } }),
    examiner: new Examiner({ now, soon: setImmediate } as never),
    logger,
    now,
    wallTime: () => startMs,
    lagOf: () => -1,
    isEnabled: () => true,
    isReleased: () => false,
    canHandOver: () => false,
    onFound: () => {},
  } as unknown as Mutable<ReplicaRepairParts>
  const place = { name: 'events-0', topic: { id: log.topicId, name: 'events' }, index: 0 }
  const state = { replicas, isr: replicas, leaderId: 2, leaderEpoch: 0, highWatermark: log.logEndOffset }
  const config = { ...log.config, minInsyncReplicas: 1 }
  const partition = {
    log,
    directory,
    config,
    ...place,
    ...state,
    wakeLater() {},
    noteDamage() {},
  } as unknown as Partition
  return { parts, partition, asked, time, logger, change: (fields: object) => void Object.assign(partition, fields) }
}

type Mutable<T> = { -readonly [Key in keyof T]: T[Key] }
