import type { TimelineSnapshot } from '../../../trace/timeline-types.js'

export type { Names, TimelineEntry } from '../../../trace/timeline-types.js'

/** A summary of the connections that share a client id. Each list holds only the first few distinct values. */
export interface ConnectedClient {
  readonly clientId: string
  readonly connections: number
  readonly users: readonly string[]
  readonly addresses: readonly string[]
  readonly software: readonly string[]
}

export interface ClientList {
  readonly nodeId: number
  readonly clients: readonly ConnectedClient[]
}

export interface Timeline extends TimelineSnapshot {
  readonly nodeId: number
  readonly client: ConnectedClient
}
