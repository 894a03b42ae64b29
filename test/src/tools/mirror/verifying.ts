import { buildEndTransactionMarker } from '#protocol/records/control.js'
import { buildFiller, stampForeignProducer } from '#protocol/records/foreign-producers.js'
import { type VerifyJob, verifyMirror } from '#src/tools/mirror/verify.js'
import { ModelCluster, type ModelLog } from '../backup/model-cluster.js'

const PRODUCER = { producerId: 7, producerEpoch: 0 }

/**
 * Appends one batch per word of `words`:
 *
 * - `a,b`: a batch of two records, with the values a and b
 * - `+a`: a transactional record with the value a
 * - `COMMIT`, `ABORT`: a transaction marker
 * - `FILLER`: a placeholder batch that only takes up an offset
 * - `_`: no batch, but a gap of one offset
 */
export function write(log: ModelLog, words: string): void {
  for (const type of words.split(' ').filter(Boolean)) {
    if (type === '_') log.end++
    else if (type === 'FILLER') log.append(buildFiller(0))
    else if (type === 'COMMIT' || type === 'ABORT') {
      log.append(buildEndTransactionMarker({ ...PRODUCER, type, coordinatorEpoch: 0, timestamp: 1 }))
    } else if (type[0] === '+') log.write([type.slice(1)], { ...PRODUCER, isTransactional: true, baseSequence: 0 })
    else log.write(type.split(','))
  }
}

export function setUp(policy: string, ofSource: string, ofTarget = ofSource) {
  const [source, target] = [new ModelCluster(), new ModelCluster()]
  const [original, copy] = [source, target].map(one => one.create('t', 1, { 'cleanup.policy': policy })[0]!) as [
    ModelLog,
    ModelLog,
  ]
  copy.epoch = 3
  write(original, ofSource)
  write(copy, ofTarget)
  for (const { bytes } of copy.batches) stampForeignProducer(bytes, 0)
  const time = { ms: 0, onPause: () => {} }
  const pause = async (ms: number) => {
    time.ms += ms
    time.onPause()
  }
  const compare = (changes: Partial<VerifyJob> = {}) =>
    verifyMirror({
      ...{ source: { client: source.client, registry: null }, target: target.client, mirroredTopics: ['t'] },
      ...{ selection: { topics: [], exclude: [] }, without: ['schemas', 'hidden'], allowsGaps: () => false },
      ...{ promotedEnds: null, waitMs: 0, bytesPerSecond: Infinity, keysMax: 1000, onProgress() {} },
      clock: { now: () => time.ms, wallTime: () => source.nowMs, pause },
      signal: new AbortController().signal,
      ...changes,
    })
  /** Compares the clusters, and returns the findings that make the command fail, one per line. */
  const verify = async (changes?: Partial<VerifyJob>) => {
    const { wrong, unchecked } = await compare(changes)
    return [...wrong, ...unchecked.map(text => `? ${text}`)].join('\n')
  }
  return { source, target, original, copy, time, compare, verify }
}

export const promotedAt = (end: number) => ({ promotedEnds: new Map([['t-0', end]]) })
export const at = (offset: number) => [{ topic: 't', partition: 0, offset, leaderEpoch: -1, metadata: '' }]
