/** The flags that choose a cluster. All commands declare them through this file, so that they cannot differ. */
import { type Command, Option } from 'commander'
import { nonEmpty, once } from '../flag-values.js'

export const MSK_IAM = 'authenticate to Amazon MSK with IAM in this region; auto detects the region'
const BOOTSTRAP = 'bootstrap servers, separated by commas (env: OTTLA_BOOTSTRAP_SERVER; default: localhost:9092)'

export function bootstrapOption(description = BOOTSTRAP): Option {
  return new Option('-b, --bootstrap-server <host:port>', description)
}

/**
 * Adds the flags that name a cluster and its credentials. `place` is the flag with the server's address. A command
 * that variables alone cannot point at a cluster passes false for `showsVariables`.
 */
export function withTargetFlags(command: Command, place = bootstrapOption(), showsVariables = true): Command {
  const env = (name: string) => (showsVariables ? ` (env: ${name})` : '')
  return command
    .addOption(place)
    .option('--command-config <file>', `client configs for TLS and SASL, as in Kafka${env('OTTLA_COMMAND_CONFIG')}`)
    .option('--msk-iam <region>', MSK_IAM, once(nonEmpty))
    .option('--profile <profile>', `use a cluster saved with \`ottla profiles\`${env('OTTLA_PROFILE')}`, once(nonEmpty))
}

/** Adds an address argument as an alternative to --bootstrap-server, and refuses the two if they differ. */
export function withAddressArgument(command: Command): Command {
  return command
    .argument('[address]', 'like --bootstrap-server, but ignores the OTTLA_* variables')
    .hook('preAction', () => {
      const [address] = command.args
      const { bootstrapServer = address } = command.opts()
      if (address === undefined || address === bootstrapServer) return
      command.error('error: the address and --bootstrap-server both name a cluster; leave out one of the two')
    })
}

/**
 * Moves the flags in `cluster -b HOST describe` behind the subcommand. Other families of commands declare those flags
 * on the parent, and so accept both orders. `cluster` cannot do that, because by itself it starts nodes.
 */
export function withSubcommandFirst(args: readonly string[], cluster: Command): readonly string[] {
  if (args[0] !== cluster.name()) return args
  const shared = cluster.commands.find(command => command.name() === 'describe')?.options ?? []
  let at = 1
  while (at < args.length) {
    const [flag, value] = args[at]!.split('=')
    const option = shared.find(({ long, short }) => flag === long || flag === short)
    if (option === undefined) break
    at += option.required && value === undefined ? 2 : 1
  }
  const isSubcommand = cluster.commands.some(command => command.name() === args[at])
  return isSubcommand ? [args[0], args[at]!, ...args.slice(1, at), ...args.slice(at + 1)] : args
}
