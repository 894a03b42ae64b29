import { type Command, Option } from 'commander'
import { nonEmpty, once } from '../../flag-values.js'
import { lazy, type Run } from '../definition.js'

const CONNECTION_FLAGS = ['--bootstrap-server', '--command-config', '--profile', '--msk-iam', '--timeout']

/** Adds --against to `ottla backup verify`. Without that flag, the command ignores profiles and OTTLA_* variables. */
export function addAgainst(verify: Command, run: Run, runAlone: Run): Command {
  const backup = verify.parent!
  const about = 'also compare it with its source or a restored cluster (default: as for other commands)'
  verify
    .addOption(new Option('--against [host:port]', about).argParser(once(nonEmpty)).conflicts('all'))
    .option('--strict', 'with --against: fail also for what may have changed since the backup')
  // Repeat the connection flags here for the help. Commander stores their values on the parent command.
  const connection = backup.options.filter(({ long }) => CONNECTION_FLAGS.includes(long!))
  for (const { flags, description } of connection) verify.option(flags, description)
  const task = lazy(async () => (await import('./stored.js')).verify)
  return verify.action(() => {
    const { against, strict, bootstrapServer } = verify.optsWithGlobals()
    if (against === undefined) {
      const given = connection.find(option => backup.getOptionValueSource(option.attributeName()) === 'cli')
      if (given || strict) verify.error(`error: ${given?.long ?? '--strict'} needs --against`)
      return runAlone(task).call(verify)
    }
    if (against !== true) {
      if (bootstrapServer !== undefined) verify.error('error: --against and --bootstrap-server both name a cluster')
      verify.setOptionValue('bootstrapServer', against)
    }
    return run(task).call(verify)
  })
}
