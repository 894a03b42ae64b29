/** The current leader, for a client that sent its request to another broker (KIP-951). */
export interface LeaderHint {
  readonly leaderId: number
  readonly leaderEpoch: number
  /** Address of the leader on the client's listener; null if unknown. */
  readonly endpoint: { readonly host: string; readonly port: number; readonly rack: string | null } | null
}
