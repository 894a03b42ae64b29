import { bisect } from '../../base/lists.js'
import type { RemoteSegment } from '../remote-segment.js'

/** Segments sorted by start offset; they may overlap. Adding at the end and removing at the front are cheap. */
export class SegmentList {
  readonly #segments: (RemoteSegment | undefined)[] = []
  /** No segment up to index `i` ends after `#reach[i]`. This tells a backward search for an offset when to stop. */
  readonly #reach: number[] = []
  /** The index of the first segment. The slots before it are empty. */
  #first = 0

  get size(): number {
    return this.#segments.length - this.#first
  }

  get first(): RemoteSegment | undefined {
    return this.#segments[this.#first]
  }

  add(segment: RemoteSegment): void {
    const at = this.#indexAfter(segment.startOffset)
    const reach = this.#reach
    this.#segments.splice(at, 0, segment)
    reach.splice(at, 0, Math.max(segment.endOffset, at > this.#first ? reach[at - 1]! : -1))
    for (let next = at + 1; next < reach.length && reach[next]! < segment.endOffset; next++) {
      reach[next] = segment.endOffset
    }
  }

  remove(segment: RemoteSegment): void {
    const segments = this.#segments
    const reach = this.#reach
    const at = segments.lastIndexOf(segment, this.#indexAfter(segment.startOffset) - 1)
    if (at - this.#first > segments.length - at) {
      segments.splice(at, 1)
      reach.splice(at, 1)
      return
    }
    segments.copyWithin(this.#first + 1, this.#first, at)
    reach.copyWithin(this.#first + 1, this.#first, at)
    segments[this.#first++] = undefined
    if (this.#first < this.size) return
    segments.splice(0, this.#first)
    reach.splice(0, this.#first)
    this.#first = 0
  }

  /** The segments that contain `offset`, in descending order of their start offsets. */
  holding(offset: number): RemoteSegment[] {
    const found: RemoteSegment[] = []
    for (let at = this.#indexAfter(offset) - 1; at >= this.#first && this.#reach[at]! >= offset; at--) {
      if (this.#segments[at]!.endOffset >= offset) found.push(this.#segments[at]!)
    }
    return found
  }

  /** The first segment that starts after `offset`. */
  after(offset: number): RemoteSegment | undefined {
    return this.#segments[this.#indexAfter(offset)]
  }

  /** Iterates in offset order. The list must not change during the iteration. */
  *[Symbol.iterator](): Generator<RemoteSegment, void, void> {
    for (let at = this.#first; at < this.#segments.length; at++) yield this.#segments[at]!
  }

  #indexAfter(offset: number): number {
    return bisect(this.#first, this.#segments.length, i => this.#segments[i]!.startOffset <= offset)
  }
}
