import { closeSync, constants } from 'node:fs'
import { hasCode, isMissing } from '../disk.js'
import { offLoop } from './node-calls.js'
import { openOffLoop } from './node-descriptors.js'

/** The alignment that O_DIRECT requires for a read's file position, length and buffer. */
const BLOCK_BYTES = 4096
/** The buffer into which all probes read. Its content is never used. */
let block: Uint8Array | undefined

/**
 * Tests a device by reading the start of a file with O_DIRECT. The file stays open, because opening and closing it
 * would triple the hand-overs to threads. Without O_DIRECT, the read may come from the page cache, so each probe opens
 * the file, which at least reaches the server of a network file system.
 */
export class NodeProbe {
  /** The open file. A running probe takes it out of this field, so that nobody closes it meanwhile. */
  #descriptor: number | null = null
  #isDirect = constants.O_DIRECT !== undefined
  #isClosed = false

  async run(path: string): Promise<void> {
    const isDirect = this.#isDirect
    let descriptor = this.#descriptor
    this.#descriptor = null
    try {
      descriptor ??= await openOffLoop(path, constants.O_RDONLY | (isDirect ? constants.O_DIRECT : 0))
      const target = isDirect ? (block ??= alignedBlock()) : new Uint8Array(1)
      await offLoop('read', descriptor, target, 0, target.length, 0)
      if (isDirect && !this.#isClosed) [this.#descriptor, descriptor] = [descriptor, this.#descriptor]
    } catch (error) {
      if (isMissing(error)) return
      if (!isDirect || !hasCode(error, 'EINVAL')) throw error
      this.#isDirect = false
      await this.run(path)
    } finally {
      if (descriptor !== null) await offLoop('close', descriptor)
    }
  }

  /** Closes the file. Later probes do not keep it open. */
  close(): void {
    const descriptor = this.#descriptor
    this.#isClosed = true
    this.#descriptor = null
    try {
      if (descriptor !== null) closeSync(descriptor)
    } catch {
      // Nothing was written through this descriptor, so nothing is lost.
    }
  }
}

/** Allocates a page-aligned buffer for O_DIRECT. Only growable buffers are guaranteed to be page-aligned. */
function alignedBlock(): Uint8Array {
  const pages: SharedArrayBuffer = Reflect.construct(SharedArrayBuffer, [BLOCK_BYTES, { maxByteLength: BLOCK_BYTES }])
  return new Uint8Array(pages, 0, BLOCK_BYTES)
}
