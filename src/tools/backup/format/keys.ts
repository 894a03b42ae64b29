/*
 * The keys of a destination. ID is `SEQUENCE-RANDOM`, and names the run that wrote the object. The sequence is one
 * more than that of the newest backup at the start, and the random part keeps apart backups that run at the same time.
 * The manifest of a run has a higher sequence if other backups have overtaken it.
 *
 *   manifests/9999999/957-20250131T120000.000Z-RANDOM.json.gz   the digits are 9999999999 - SEQUENCE
 *   index/ID-NUMBER.json.gz
 *   data/ID-NUMBER.batches
 *   progress/ID-NUMBER.json.gz
 *   running/ID.lease
 *
 * A store lists keys in ascending order, so the newest manifest is on the first page, however many there are.
 */
import { dateOf } from '../../../runtime/node/real-time.js'

export const MANIFESTS = 'manifests/'
export const INDEX = 'index/'
export const DATA = 'data/'
export const PROGRESS = 'progress/'
export const RUNNING = 'running/'

const SEQUENCE_MAX = 9_999_999_999
const MANIFEST_KEY =
  /^manifests\/(\d{7})\/(\d{3})-(\d{4})(\d\d)(\d\dT\d\d)(\d\d)(\d\d\.\d{3}Z)-([0-9a-f]{12})\.json\.gz$/
const OTHER_KEYS = [
  /^(?:index|progress)\/(\d{1,10}-[0-9a-f]{12})-\d+\.json\.gz$/,
  /^data\/(\d{1,10}-[0-9a-f]{12})-\d+\.batches$/,
  /^running\/(\d{1,10}-[0-9a-f]{12})\.lease$/,
]

/** The id and time of a backup, as parsed from the key of its manifest. */
export interface BackupName {
  readonly key: string
  readonly id: string
  readonly timeMs: number
}

export function sequenceOf(id: string): number {
  return Number.parseInt(id, 10)
}

/** Extracts the random part of an id. A run and its manifests have the same random part. */
export function runTokenOf(id: string): string {
  return id.split('-')[1]!
}

/** Whether `text` is the backup's full id or its sequence number. */
export function isNamedBy({ id }: BackupName, text: string): boolean {
  return text === id || text === String(sequenceOf(id))
}

export function manifestKey(id: string, timeMs: number): string {
  const digits = String(SEQUENCE_MAX - sequenceOf(id)).padStart(10, '0')
  const time = dateOf(timeMs).toISOString().replace(/[-:]/g, '')
  return `${MANIFESTS}${digits.slice(0, 7)}/${digits.slice(7)}-${time}-${runTokenOf(id)}.json.gz`
}

/** Parses the key of a manifest. Returns null for any other key. */
export function parseManifestKey(key: string): BackupName | null {
  const [, high, low, year, month, dayAndHour, minute, second, random] = MANIFEST_KEY.exec(key) ?? []
  const timeMs = dateOf(`${year}-${month}-${dayAndHour}:${minute}:${second}`).getTime()
  if (random === undefined || Number.isNaN(timeMs)) return null
  return { key, id: `${SEQUENCE_MAX - Number(`${high}${low}`)}-${random}`, timeMs }
}

export function indexKey(id: string, number: number): string {
  return `${INDEX}${id}-${number}.json.gz`
}

export function dataKey(id: string, number: number): string {
  return `${DATA}${id}-${number}.batches`
}

export function receiptKey(id: string, number: number): string {
  return `${PROGRESS}${id}-${number}.json.gz`
}

export function leaseKey(id: string): string {
  return `${RUNNING}${id}.lease`
}

/** The id of the backup run that wrote an object, or null if the key does not belong to a backup. */
export function writerOf(key: string): string | null {
  for (const pattern of OTHER_KEYS) {
    const id = pattern.exec(key)?.[1]
    if (id !== undefined) return id
  }
  return parseManifestKey(key)?.id ?? null
}
