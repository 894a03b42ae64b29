import { createHash } from 'node:crypto'
import { Limiter } from '#storage/queue/limiter.js'
import { yieldToOthers } from '../../base/concurrency.js'

/** Hashing this many bytes takes about 0.2 ms. */
const SLICE_BYTES = 128 * 1024
/** Large bodies are hashed one at a time, so that each turn of the event loop hashes only one slice. */
const turns = new Limiter(1)

/** The header Content-MD5, with which the server checks an upload. It is the one checksum that all servers know. */
export async function contentMd5(body: Buffer, signal: AbortSignal): Promise<string> {
  const hash = createHash('md5')
  if (body.length <= SLICE_BYTES) return hash.update(body).digest('base64')
  return turns.runUnlessAborted(signal, async () => {
    for (let at = 0; at < body.length; at += SLICE_BYTES) {
      signal.throwIfAborted()
      hash.update(body.subarray(at, at + SLICE_BYTES))
      await yieldToOthers()
    }
    return hash.digest('base64')
  })
}
