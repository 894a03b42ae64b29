import { stampCrc } from '#protocol/records/batch.js'
import { buildBatch } from '#protocol/records/build.js'
import type { CompressionType } from '#protocol/records/compression/compression.js'
import { createTopics, newTopic } from './requests.js'
import { ask, NOW, type Step, untilLed } from './step.js'

const LIMITED = 'limited'
const UNLIMITED = 'unlimited'

/** A batch with a record for each size. */
function batchOf(sizes: readonly number[], compression: CompressionType): Buffer {
  const records = sizes.map(bytes => ({ timestamp: NOW, key: null, value: Buffer.alloc(bytes, 'x') }))
  return Buffer.from(buildBatch({ records, compression }))
}

const HEADER_BYTES = 61
const CODECS: readonly CompressionType[] = ['gzip', 'snappy', 'lz4']

/** Batches whose checksum is right and whose compressed records are damaged. */
function damagedSteps(): Step[] {
  return CODECS.flatMap(codec => {
    const damaged = (about: string, damage: (bytes: Buffer) => void): Step => {
      const bytes = batchOf([5000], codec)
      damage(bytes)
      stampCrc(bytes, 0)
      return produce(`${codec} with ${about}`, UNLIMITED, bytes)
    }
    return [
      damaged('a damaged beginning', bytes => bytes.fill(0xff, HEADER_BYTES, HEADER_BYTES + 4)),
      damaged('a damaged middle', bytes => bytes.fill(0xff, HEADER_BYTES + 20, HEADER_BYTES + 28)),
      damaged('a damaged end', bytes => bytes.fill(0xff, bytes.length - 6)),
      damaged('other contents', bytes => bytes.fill(0, HEADER_BYTES)),
    ]
  })
}

function produce(about: string, topic: string, records: Buffer): Step {
  const partitionData = [{ index: 0, records: { hex: records.toString('hex') } }]
  return ask('Produce', 12, { acks: -1, timeoutMs: 30_000, topicData: [{ name: topic, partitionData }] }, { about })
}

/** What the broker checks when it decompresses a batch. */
export function compressedSteps(): Step[] {
  const configs = [{ name: 'max.decompressed.message.bytes', value: '1000' }]
  return [
    createTopics([{ ...newTopic(LIMITED), configs }, newTopic(UNLIMITED)]),
    ...untilLed(LIMITED),
    ...untilLed(UNLIMITED),
    produce('a record above max.decompressed.message.bytes', LIMITED, batchOf([2000], 'gzip')),
    produce('several records below max.decompressed.message.bytes', LIMITED, batchOf([900, 900], 'gzip')),
    ...damagedSteps(),
    produce('a batch of 140 MiB when decompressed', UNLIMITED, batchOf(Array<number>(140).fill(2 ** 20), 'gzip')),
  ]
}
