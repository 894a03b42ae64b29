import { done } from '../file-job.js'
import { epochCheckpointName, logSuffix, offsetName, offsetOfName, partitionMetadataName } from '../file-names.js'
import type { Segment } from '../segment/segment.js'
import type { LogState } from './log-state.js'

const CHUNK_BYTES = 4 * 1024 * 1024

/**
 * Writes a segment again from `position` on, with its indexes, its producer snapshot and the log's small files.
 * Recovery calls this after a disk error of the previous process, whose failed sync may have left these bytes only in
 * the page cache. Later changes and syncs of the log wait until the bytes are on the device.
 */
export function rewriteUnsynced({ environment, place }: LogState, { baseOffset }: Segment, position: number): void {
  const isDoubtful = (name: string): boolean =>
    [partitionMetadataName, epochCheckpointName].includes(name) ||
    (offsetOfName(name) === baseOffset && /^\d+\.[a-z]+$/.test(name))

  environment.io.runInOrder(place.path, function* (calls, folder) {
    for (const name of (yield* done(calls.list(folder))).filter(isDoubtful)) {
      const file = yield* done(calls.open(`${folder}/${name}`))
      try {
        const from = name === offsetName(baseOffset) + logSuffix ? position : 0
        const buffer = Buffer.allocUnsafeSlow(Math.min(CHUNK_BYTES, file.size))
        for (let at = from; at < file.size; at += buffer.length) {
          const count = yield* done(calls.read(file, buffer, at))
          yield* done(calls.overwrite(file, at, buffer.subarray(0, count)))
        }
      } finally {
        file.close()
      }
    }
  })
}
