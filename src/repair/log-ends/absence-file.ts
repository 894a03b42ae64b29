/** The file `absent-replicas` in the metadata log directory: a CRC-32C of 4 bytes, and then the message below. */
import { encodeMessage, messageCodec } from '#protocol/codec.js'
import { ABSENCE_FIELDS } from '#protocol/ottla/log-ends-tag.js'
import { Reader } from '#protocol/reader.js'
import { crc32c } from '#protocol/records/checksum/crc32c.js'
import { array, type DecodedFields, int32, message, string, struct, uuid } from '#protocol/schema.js'

export const ABSENCE_FILE = 'absent-replicas'
const CHECKSUM_BYTES = 4

const AbsenceFile = message({
  name: 'AbsenceFile',
  versions: '0',
  flexible: '0+',
  fields: { lineage: string, absences: array(struct({ topicId: uuid, partition: int32, ...ABSENCE_FIELDS })) },
})

export type StoredAbsence = DecodedFields<typeof AbsenceFile.fields>['absences'][number]

export function formatAbsences(lineage: string, absences: StoredAbsence[]): Buffer {
  const file = Buffer.concat([Buffer.alloc(CHECKSUM_BYTES), encodeMessage(AbsenceFile, 0, { lineage, absences })])
  file.writeUInt32BE(crc32c(file, CHECKSUM_BYTES, file.length))
  return file
}

/**
 * Parses the file. Returns an empty list if the file is damaged, or if its stored id differs from `lineage`. That id
 * changes whenever Kafka has run on this node, which makes the file's content outdated.
 */
export function parseAbsences(lineage: string, file: Buffer): StoredAbsence[] {
  if (file.length <= CHECKSUM_BYTES || file.readUInt32BE() !== crc32c(file, CHECKSUM_BYTES, file.length)) return []
  const stored = messageCodec(AbsenceFile, 0).read(new Reader(file.subarray(CHECKSUM_BYTES)))
  return stored.lineage === lineage ? stored.absences : []
}
