import type { MetadataImage } from '../metadata/image.js'
import type { Turn } from '../runtime/turn.js'
import type { FrameHandler } from './connection.js'

/** The parts of a node that a RequestTap may use. */
export interface TappedNode {
  /** The node's dispatcher, to which the tap passes requests on. */
  readonly frames: FrameHandler
  readonly turn: Turn
  readonly image: () => MetadataImage
}

/**
 * Puts a handler between the connections of a node and its dispatcher, for faults and traces. It gets requests after
 * TLS, and can see their responses with `ResponseQueue.redirect`.
 */
export type RequestTap = (node: TappedNode) => FrameHandler
