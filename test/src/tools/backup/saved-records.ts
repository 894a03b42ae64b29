import assert from 'node:assert/strict'
import * as batch from '#protocol/records/batch.js'
import { readControlMarker } from '#protocol/records/control.js'
import { readRecords } from '#protocol/records/reader.js'
import { entryOf } from '#src/base/lists.js'
import type { ObjectStore } from '#src/object-store/object-store.js'
import { type BackupManifest, findBackup, readManifest } from '#src/tools/backup/format/manifest.js'
import { readBatches } from '#src/tools/backup/format/read-batches.js'

export async function newestManifest(store: ObjectStore): Promise<BackupManifest> {
  return readManifest(store, (await findBackup(store, () => true))!)
}

/** The batches of each partition that has some. */
export async function savedBytes(store: ObjectStore, manifest: BackupManifest): Promise<Record<string, Buffer>> {
  const chunks = new Map<string, Buffer[]>()
  for await (const { topic, partition, bytes } of readBatches(store, manifest)) {
    entryOf(chunks, `${topic.name}-${partition}`, () => []).push(Buffer.from(bytes))
  }
  return Object.fromEntries([...chunks].map(([name, some]) => [name, Buffer.concat(some)]))
}

/** What a consumer of committed records would get after a restore, as `OFFSET:KEY=VALUE` or `OFFSET:VALUE`. */
export async function savedRecords(store: ObjectStore, manifest?: BackupManifest): Promise<Record<string, string[]>> {
  const chosen = manifest ?? (await newestManifest(store))
  const all = await savedBytes(store, chosen)
  const entries = chosen.topics.flatMap(({ name, partitions }) =>
    partitions.map(({ startOffset, openTransactions }, number) => {
      const { texts, open } = committedIn(all[`${name}-${number}`] ?? Buffer.alloc(0), startOffset)
      for (const id of open) assert.ok(openTransactions.some(({ producerId }) => producerId === id))
      return [`${name}-${number}`, texts] as const
    }),
  )
  return Object.fromEntries(entries)
}

function committedIn(bytes: Buffer, startOffset: number) {
  const committed: { readonly offset: number; readonly text: string }[] = []
  const open = new Map<number, typeof committed>()
  for (const at of batch.batchPositions(bytes)) {
    const isCurrent = batch.magic(bytes, at) === batch.CURRENT_MAGIC
    const id = isCurrent && batch.isTransactional(bytes, at) ? batch.producerId(bytes, at) : null
    if (id !== null && batch.isControl(bytes, at)) {
      if (readControlMarker(bytes, at)?.type === 'COMMIT') committed.push(...(open.get(id) ?? []))
      open.delete(id)
      continue
    }
    for (const { offset, key, value } of readRecords(bytes, at)) {
      const text = `${offset}:${key === null ? '' : `${Buffer.from(key)}=`}${Buffer.from(value ?? [])}`
      if (offset >= startOffset) (id === null ? committed : entryOf(open, id, () => [])).push({ offset, text })
    }
  }
  return { texts: committed.sort((a, b) => a.offset - b.offset).map(({ text }) => text), open: [...open.keys()] }
}
