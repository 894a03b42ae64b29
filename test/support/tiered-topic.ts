/** Tiered topics and recorded backups, for the tests of what shows them. */

import assert from 'node:assert/strict'
import { mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { ListOffsets } from '#protocol/messages/list-offsets.js'
import { type BackupMark, encodeBackupMark } from '#src/kafka-client/admin/backup-groups.js'
import { EARLIEST_LOCAL } from '#src/kafka-client/leader-requests.js'
import { batchOf, produce } from '../src/services/metrics/requests.js'
import { askAddress } from './cluster-client.js'
import { eventually } from './wait.js'

/** Each batch of `fillSegment` gets a segment of its own, and only the last one stays local. */
export const TIERED = {
  'remote.storage.enable': 'true',
  'segment.bytes': '1048576',
  'local.retention.bytes': '1000',
}
const SEGMENT_RECORDS = 6
const VALUE_BYTES = 100_000
export const SEGMENT_BYTES = batchOf(SEGMENT_RECORDS, VALUE_BYTES).length

/** The options of a broker that uploads to a folder and deletes local segments without delay. */
export function storeOptions(folder: string, intervalMs = 50): Record<string, string> {
  return {
    'remote.log.storage.system.enable': 'true',
    'remote.log.storage.url': folder,
    'remote.log.manager.task.interval.ms': String(intervalMs),
    'rlmm.config.remote.log.metadata.topic.num.partitions': '1',
  }
}

/** The path of a store in a temporary folder, which is removed when the process ends. */
export function temporaryStore(): string {
  const parent = mkdtempSync(join(tmpdir(), 'ottla-store-'))
  process.once('exit', () => rmSync(parent, { recursive: true, force: true }))
  return join(parent, 'store')
}

/** Puts a file in the place of the folder. Returns the repair. */
export function breakStore(folder: string): () => void {
  renameSync(folder, `${folder}-away`)
  writeFileSync(folder, '')
  return () => {
    rmSync(folder)
    renameSync(`${folder}-away`, folder)
  }
}

/** Writes to partition 0, whose leader has this address. */
export async function fillSegment(address: string, topic: string): Promise<void> {
  assert.equal(await produce(address, topic, batchOf(SEGMENT_RECORDS, VALUE_BYTES)), 0)
}

/** Fills three segments of an empty partition, and waits until the first two are only in the store. */
export async function fillUntilRemote(address: string, topic: string): Promise<void> {
  for (let count = 0; count < 3; count++) await fillSegment(address, topic)
  await untilLocalStart(address, topic, 2 * SEGMENT_RECORDS)
}

/** The broker may be a follower. */
export function untilLocalStart(address: string, name: string, offset: number): Promise<void> {
  const request = { replicaId: -2, topics: [{ name, partitions: [{ partitionIndex: 0, timestamp: EARLIEST_LOCAL }] }] }
  return eventually(async () => {
    assert.equal((await askAddress(address, ListOffsets, request, 8)).topics[0]!.partitions[0]!.offset, offset)
  }, 60_000)
}

/** The metadata that a backup commits. */
export function markAt(completedMs: number, rest: Partial<BackupMark> = {}): string {
  return encodeBackupMark({ completedMs, destination: 's3://saved/kafka', intervalMs: null, problems: 0, ...rest })
}
