/** Which requests of clients fail, how, and how often. A request must match all filters that are set. */
export interface FaultOptions {
  /** Filter: the name of an API, such as 'Produce', or several. By default all but those that open a connection. */
  readonly api?: string | readonly string[] | undefined
  /** Filter: the name of a topic. With `error`, only this topic fails, and the rest of the request is done. */
  readonly topic?: string | undefined
  /** Filter: the index of a partition. With `error`, only this partition fails. */
  readonly partition?: number | undefined
  /** Filter: the id of a group. */
  readonly group?: string | undefined
  /** Filter: the `client.id` of the client. */
  readonly clientId?: string | undefined
  /** Filter: the node that receives the request. */
  readonly nodeId?: number | undefined

  /** Responds with this error instead of doing the work: a name such as 'NOT_LEADER_OR_FOLLOWER', or its code. */
  readonly error?: string | number | undefined
  /** Closes the connection instead of doing the work. */
  readonly disconnect?: boolean | undefined
  /** Neither does the work nor responds. The connection stays open and silent until the fault is removed. */
  readonly noResponse?: boolean | undefined
  /** Does the work, then closes the connection instead of responding. */
  readonly loseResponse?: boolean | undefined
  /** Waits first: milliseconds or text such as '2s', in real time. Use it alone or with one of the other effects. */
  readonly delay?: number | string | undefined

  /** The fault ends after so many hits. By default it lasts until it is removed. */
  readonly times?: number | undefined
  /** The share of the matching requests that is hit, from 0 to 1. Default: 1. */
  readonly probability?: number | undefined
  /** An integer. With the same seed, `probability` hits the same ones of the matching requests. Default: 0. */
  readonly seed?: number | undefined
}

export interface Fault {
  /** The number of requests that the fault has hit. */
  readonly hits: number
  /** Ends the fault. Requests that it delays continue at once, and connections that it keeps silent are closed. */
  remove(): void
}

export interface FaultControls {
  /** Makes requests of clients fail from now on. Throws if the options are invalid. */
  fault(options: FaultOptions): Fault
}

export interface PartitionControls {
  /**
   * Cuts the network between nodes that are on different sides: `partition([1], [2, 3])`. Clients, and nodes that are
   * on no side, still reach all nodes. Earlier cuts stay.
   */
  partition(...sides: readonly (readonly number[])[]): void
  /** Ends all cuts between nodes. */
  heal(): void
}
