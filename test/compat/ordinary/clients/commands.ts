/** The lines of JSON that the suite exchanges with kafkajs.ts and librdkafka.py. */

/** The only argument of a client program. */
export interface ClientSetup {
  readonly bootstrap: string
  /** The topic that the group consumer subscribes to. */
  readonly topic: string
  /** The path of the CA's certificate, or null without TLS. */
  readonly ca: string | null
}

export interface Message {
  readonly partition: number
  readonly key: string
  readonly value: string | null
  readonly timestamp?: number
}

export type Command =
  /** Sends records with one of the two long-lived producers. */
  | {
      readonly do: 'send'
      readonly topic: string
      readonly isIdempotent: boolean
      readonly messages: readonly Message[]
    }
  /** Connects the producer for the next `send-and-exit`, and sends its first records. */
  | { readonly do: 'start-job'; readonly topic: string; readonly messages: readonly Message[] }
  /** Sends each list of records with `acks=0`, and disconnects. Without `start-job`, it connects a new producer. */
  | { readonly do: 'send-and-exit'; readonly topic: string; readonly requests: readonly (readonly Message[])[] }
  /** Reads a whole topic with a new `read_committed` consumer. Only librdkafka.py has this command. */
  | { readonly do: 'read'; readonly topic: string }

export interface Reply {
  /** The name of the error, if the command or one of its records has failed. */
  readonly error?: string
  /** For `read`: the keys, in the order of each partition. */
  readonly keys?: readonly string[]
}

export type ClientEvent =
  | ({ readonly event: 'reply'; readonly id: number } & Reply)
  | { readonly event: 'delivered'; readonly keys: readonly string[] }
  | { readonly event: 'consumer-error'; readonly error: string }
