import { PORT_MAX } from '../kafka-client/address.js'
import type { SeedOptions } from './controls/data/data-types.js'
import type { ClockOptions } from './controls/lifecycle/lifecycle-types.js'

/** The path or file URL of a seed file. */
export type SeedPath = string | { readonly href: string }

/** The options for initial data, the clock, HTTP servers and tiered storage, shared by brokers and clusters. */
export interface ControlOptions extends SeedOptions, ClockOptions {
  /** A seed file, to use instead of `topics`, `schemas`, `records` and `groups`. Its ACLs are enforced. */
  readonly seed?: SeedPath
  /**
   * Serves health checks, metrics and the test controls over HTTP at `httpUrl`. Pass true for any free port, or a port
   * number. In a cluster, every node has a server, and the number applies to node 1. Default: false.
   */
  readonly http?: boolean | number
  /**
   * Serves a Confluent-compatible schema registry at `registryUrl`. Pass true for any free port, or a port number.
   * Default: true if `schemas` is set or the seed file has schemas, otherwise false.
   */
  readonly registry?: boolean | number
  /** Serves the web console at `consoleUrl`. Pass true for any free port, or a port number. Default: false. */
  readonly console?: boolean | number
  /** Starts with the topics, groups and schemas of a backup from `ottla backup`. A string is its folder or URL. */
  readonly restore?: string | RestoreArgument
  /**
   * Enables tiered storage for topics with `remote.storage.enable`. Pass true for a temporary folder that `close`
   * deletes, or the path of a folder, or the URL of a bucket. Uploads and deletions run every 100 ms.
   */
  readonly tieredStorage?: boolean | string
  /**
   * Makes clients retry where Kafka does: once for a topic that is created automatically, for a coordinator that is not
   * ready, and for a transaction that is still ending. Default: false.
   */
  readonly transientErrors?: boolean
}

/** Selects the backup from which a broker or cluster starts, and the parts to restore. */
export interface RestoreArgument {
  /** The folder or URL to which `ottla backup` has written. */
  readonly source: string
  /** The id of a backup; by default the newest. */
  readonly backup?: string
  /** Restores the state at this time, like `ottla restore --at`: a Date, or milliseconds since 1970. */
  readonly at?: { valueOf(): number }
  /** Restores only these topics. `*` in a name matches any text. */
  readonly topics?: readonly string[]
}

/** The addresses of a node's HTTP servers, such as 'http://127.0.0.1:8081'. */
export interface ServerUrls {
  /** The URL for health checks, metrics and the test controls; null if the HTTP server is off. */
  readonly httpUrl: string | null
  /** The URL of the schema registry; null if it is off. It begins with https if clients use TLS. */
  readonly registryUrl: string | null
  /** The URL of the web console; null if it is off. It begins with https if clients use TLS. */
  readonly consoleUrl: string | null
}

export const CONTROL_ARGUMENTS: Readonly<Record<keyof ControlOptions, true>> = {
  topics: true,
  schemas: true,
  records: true,
  groups: true,
  seed: true,
  clock: true,
  http: true,
  registry: true,
  console: true,
  restore: true,
  tieredStorage: true,
  transientErrors: true,
}

/** Converts `http`, `registry` and `console` to broker options. Throws TypeError if one is invalid. */
export function httpProfile(
  options: ControlOptions,
  hasSchemas: boolean,
  nodeId = 1,
): Readonly<Record<string, string>> {
  const profile: Record<string, string> = {}
  for (const name of ['http', 'registry', 'console'] as const) {
    const isNeeded = name === 'registry' && hasSchemas
    const { [name]: given = isNeeded } = options
    if (given === false && isNeeded) throw new TypeError('schemas need a registry: remove registry: false')
    if (given === false) continue
    const port = given === true ? 0 : given
    if (!Number.isInteger(port) || port < 0 || port > PORT_MAX) {
      throw new TypeError(`${name}: allowed are true, false and a port from 0 to ${PORT_MAX}`)
    }
    profile[`${name}.listener`] = `127.0.0.1:${nodeId === 1 ? port : 0}`
    if (name === 'http') profile['http.controls.enable'] = 'true'
  }
  return profile
}
