import assert from 'node:assert/strict'
import { test } from 'node:test'
import { SegmentState } from '#src/tiered/remote-segment.js'
import { keysOf } from '#src/tiered/segment-objects.js'
import { findForgottenUpload } from '#src/tiered/tasks/forgotten-uploads.js'
import { MemoryBucket, MemoryStore } from '../../../support/stores/memory-store.js'
import { finished, replay, segmentOf } from '../segments.js'

const { COPY_FINISHED, DELETE_STARTED, DELETE_FINISHED } = SegmentState

test('a complete copy is forgotten until the metadata says what has become of its records', async () => {
  const store = new MemoryStore(new MemoryBucket())
  const segment = segmentOf('F'.repeat(22), 10, 19)
  const { log, manifest } = keysOf(segment)
  const [segments, expired] = [finished(), finished()]
  const find = (from: number, to: number, known = segments) =>
    findForgottenUpload(store, known, { from, to }, new AbortController().signal)
  await store.put(log, Buffer.alloc(1))
  assert.equal(await find(0, 20), null)
  await store.put(manifest, Buffer.alloc(1))
  assert.deepEqual([await find(0, 10), await find(15, 20)], [null, manifest])
  replay(segments, segment)
  assert.deepEqual([await find(0, 20), await find(20, 30)], [manifest, null], 'only its last record was lost')
  replay(segments, segment, DELETE_STARTED, DELETE_FINISHED)
  assert.equal(await find(0, 20), null)
  replay(expired, segmentOf('twin', 10, 19), COPY_FINISHED, DELETE_STARTED)
  assert.equal(await find(0, 20, expired), null)
})
