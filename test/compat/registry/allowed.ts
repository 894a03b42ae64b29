import type { Exchange } from './exchange.js'

/** An intended difference from Confluent's registry. */
export interface Allowed {
  readonly reason: string
  readonly covers: (ottla: Exchange, confluent: Exchange) => boolean
}

export const ALLOWED: readonly Allowed[] = []
