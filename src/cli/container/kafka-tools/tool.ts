import type { Client } from '../../../kafka-client/client.js'
import type { OptionKinds, ToolArguments } from './arguments.js'

/** The work that a tool's command line asks for. */
export interface ToolTask {
  /** How long to wait for a cluster that is still starting, ms. By default as long as Kafka's admin client. */
  readonly waitMs?: number
  /** Does the work, waiting for the cluster until `deadline` at most. Resolves with the escaped lines to print. */
  run(client: Client, deadline: number): Promise<readonly string[]>
}

/** The part of one of Kafka's scripts that health checks and init containers use. */
export interface Tool {
  /** The options besides --bootstrap-server and --command-config. */
  readonly options: OptionKinds
  /** Maps aliases to option names. */
  readonly shortNames?: Readonly<Record<string, string>>
  /** Describes the supported arguments, for error messages. */
  readonly supported: string
  /** The Ottla command that error messages suggest for unsupported arguments. */
  readonly instead: string
  /** Converts the arguments to a task, without connecting. Throws Failure if they are invalid. */
  taskOf(args: ToolArguments): ToolTask
}
