import type { SeedOptions } from './controls/data/data-types.js'
import type { ClockOptions } from './controls/lifecycle/lifecycle-types.js'

/** The arguments of the test controls, the HTTP servers and tiered storage. */
export interface ControlOptions extends SeedOptions, ClockOptions {
  /**
   * Serves health, metrics and the test controls over HTTP on 127.0.0.1: true for any free port, or a port. In a
   * cluster, each node has a server, and the port is that of node 1.
   */
  readonly http?: boolean | number
  /** Serves a schema registry with Confluent's API. The values are those of `http`. `schemas` turns it on. */
  readonly registry?: boolean | number
  /** Serves the web console. The values are those of `http`. */
  readonly console?: boolean | number
  /**
   * Starts with the topics, groups and schemas of a backup. A text is its folder or URL. See docs/operate/restore.md.
   */
  readonly restore?: string | RestoreArgument
  /**
   * Turns tiered storage on for the topics that have `remote.storage.enable`: true for a temporary folder, which
   * `close` deletes, or the path of a folder or the URL of a bucket. Segments are copied and deleted every 100 ms.
   */
  readonly tieredStorage?: boolean | string
}

export interface RestoreArgument {
  /** The folder or URL to which `ottla backup` has written. */
  readonly source: string
  /** The id of a backup; by default the newest. */
  readonly backup?: string
  /** As `--at` of `ottla restore`: a Date, or ms since 1970. */
  readonly at?: { valueOf(): number }
  /** Only these topics. `*` stands for any text. */
  readonly topics?: readonly string[]
}

/** Each URL is 'http://127.0.0.1:port' if the argument for its server is set, and null otherwise. */
export interface ServerUrls {
  readonly httpUrl: string | null
  /** Begins with https if clients use TLS. */
  readonly registryUrl: string | null
  /** Begins with https if clients use TLS. */
  readonly consoleUrl: string | null
}

export const CONTROL_ARGUMENTS: Readonly<Record<keyof ControlOptions, true>> = {
  topics: true,
  schemas: true,
  records: true,
  clock: true,
  http: true,
  registry: true,
  console: true,
  restore: true,
  tieredStorage: true,
}

const PORT_MAX = 65535

/** The options that the arguments for servers stand for. Throws TypeError if one is invalid. */
export function httpProfile(options: ControlOptions, nodeId = 1): Readonly<Record<string, string>> {
  const profile: Record<string, string> = {}
  for (const name of ['http', 'registry', 'console'] as const) {
    const isNeeded = name === 'registry' && options.schemas !== undefined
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
