/** The subcommands of `ottla cluster` that change its voters and nodes. docs/operate/quorum.md explains them. */
import { type Command, InvalidArgumentError } from 'commander'
import { parseEndpoint } from '../../../kafka-client/admin/controllers.js'
import { integer, listed, nonEmpty, once, timeout } from '../../flag-values.js'
import { lazy, numbers, type RunTask, withConfirmationFlags } from '../definition.js'
import { withMoveFlags } from '../moves/flags.js'

export function addNodeCommands(add: (syntax: string) => Command, run: RunTask): void {
  add('safe-to-stop')
    .description('check that nodes can stop without an outage; exit status 0 if they can')
    .argument('<nodes...>', 'node ids', numbers)
    .option('--wait [duration]', 'wait until the nodes can stop; default: no time limit', timeout)
    .option('--accept-downtime', 'accept an outage where there is no spare replica or voter')
    .action(run(lazy(async () => (await import('./safe-to-stop.js')).safeToStop)))
  withMoveFlags(add('remove'))
    .description('decommission nodes: drain them, remove them as voters, and unregister them')
    .argument('<nodes...>', 'node ids', numbers)
    .option('--lower-replication-factor', 'keep fewer replicas of each partition if too few brokers remain')
    .option('--keep-voter', 'remove only the brokers; the nodes remain controllers and voters')
    .action(run(lazy(async () => (await import('./remove.js')).remove)))
  withConfirmationFlags(add('add-voter'))
    .description('add a running controller to the KRaft voters, also after a disk replacement')
    .argument('<node>', 'a node id', integer(0))
    .option(
      '--endpoint <name://host:port>',
      'controller listeners of the node; default: ask the cluster',
      listed(endpoint),
    )
    .option(
      '--directory-id <id>',
      'directory.id of the metadata log directory; default: ask the cluster',
      once(nonEmpty),
    )
    .action(run(lazy(async () => (await import('./voters.js')).add)))
  withConfirmationFlags(add('remove-voter'))
    .description('remove a node from the KRaft voters; it remains a broker')
    .argument('<node>', 'a node id', integer(0))
    .action(run(lazy(async () => (await import('./voters.js')).remove)))
}

function endpoint(text: string) {
  const parsed = parseEndpoint(text)
  if (parsed !== null && parsed.host !== '' && parsed.port > 0) return parsed
  throw new InvalidArgumentError('Allowed is a listener, such as CONTROLLER://kafka-4:9093.')
}
