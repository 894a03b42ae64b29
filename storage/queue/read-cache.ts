/** Bytes of a file that were read off the event loop. */
export interface Block {
  /** All cached blocks of the same file, including this block. */
  readonly siblings: Block[]
  readonly position: number
  readonly bytes: Buffer
}

const BYTES_MAX = 4 * 1024 * 1024

/**
 * Caches the blocks loaded after a ColdRead, so that the retry finds them even if the page cache drops them. Evicts the
 * oldest blocks first. The newest block is always kept, even if it exceeds the size limit.
 */
export class ReadCache {
  readonly #blocks = new Set<Block>()
  #bytes = 0

  add(block: Block): void {
    for (const old of this.#blocks) {
      if (this.#bytes + block.bytes.length <= BYTES_MAX) break
      this.#remove(old)
    }
    this.#blocks.add(block)
    block.siblings.push(block)
    this.#bytes += block.bytes.length
  }

  /** Removes the blocks of one file, or all blocks. */
  clear(blocks: Iterable<Block> = this.#blocks): void {
    if (this.#blocks.size > 0) for (const block of [...blocks]) this.#remove(block)
  }

  /** Removes a file's bytes from `size` on. The others stay, because a truncation reads them next. */
  truncate(siblings: Block[], size: number): void {
    for (const block of siblings.filter(({ position, bytes }) => position + bytes.length > size)) {
      const { position, bytes } = block
      this.#remove(block)
      if (position < size) this.add({ siblings, position, bytes: Buffer.from(bytes.subarray(0, size - position)) })
    }
  }

  #remove(block: Block): void {
    this.#blocks.delete(block)
    block.siblings.splice(block.siblings.indexOf(block), 1)
    this.#bytes -= block.bytes.length
  }
}
