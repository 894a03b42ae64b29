/** Hints that show Ottla's equivalent when a user types a flag of Kafka's tools or of kcat. */
import type { Command } from 'commander'

/** Maps flags of other tools, separated by spaces, to a hint. A test checks that the suggested flags exist. */
type Hints = Readonly<Record<string, string>>

const ANYWHERE: Hints = {
  '--broker-list --bootstrap-servers --brokers --bootstrap-controller': 'use `--bootstrap-server HOST:PORT`',
  '--zookeeper': 'name a broker instead, with `--bootstrap-server HOST:PORT`',
  '--consumer.config --producer.config --admin.config -F': 'use `--command-config FILE`',
  '--consumer-property --producer-property --command-property -X':
    'put client configs for TLS and SASL into `--command-config FILE`',
  '--timeout-ms': 'use `--timeout 30s`',
  '-J': 'use `--json`',
}
const FORMATS = '`--key-format long`, `--value-format json` or `--registry URL`'
const CONSUME = 'ottla consume TOPIC'

/** The hints for each top-level command. The empty key holds the hints for `ottla` without a command. */
export const FLAG_HINTS: Readonly<Record<string, Hints>> = {
  '': {
    '-C': `use \`${CONSUME}\``,
    '-P': 'use `ottla produce TOPIC`',
    '-G': `use \`${CONSUME} --group GROUP\``,
    '-L': 'use `ottla topics describe` and `ottla cluster describe`',
    '--list': 'use `ottla topics list` or `ottla groups list`',
  },
  consume: {
    ...ANYWHERE,
    '--topic -t -C --include --whitelist': `name the topics after the command: \`${CONSUME}\``,
    '--from-beginning': 'leave it out, because `--from earliest` is the default; `--follow` waits for new records',
    '--offset -o': 'use `--from 42`, `--from -10` or `--from latest`',
    '--max-messages -c': 'use `--count NUMBER`',
    '--timeout-ms -e': 'leave it out; the command ends after the last record, unless you add `--follow`',
    '--isolation-level': 'read_committed is the default; `--uncommitted` is read_uncommitted',
    '--property --formatter-property': 'use `--verbose`, `--key-separator TEXT`, `--json` or `--registry URL`',
    '--formatter --key-deserializer --value-deserializer -s': `use ${FORMATS}`,
    '--skip-message-on-error -q -u': 'leave it out',
    '--schema-registry --schema-registry-url -r': 'use `--registry URL`',
    '-K': 'use `--key-separator TEXT`',
    '--format --output': 'use `--json`, `--csv` or `--verbose`; `--value-format` says how to read the bytes',
    '--limit --num --max': 'use `--count NUMBER`',
    '--where --query': 'use `--filter CONDITION`',
    '-G --group-id': 'use `--group GROUP`',
  },
  produce: {
    ...ANYWHERE,
    '--topic -t -P': 'name the topic after the command: `ottla produce TOPIC`',
    '--property --reader-property': 'use `--key-separator TEXT`, `--header NAME=VALUE` or `--registry URL`',
    '--compression-codec -z': 'use `--compression gzip`',
    '--key-serializer --value-serializer --line-reader': `use ${FORMATS}`,
    '--request-required-acks --sync': 'leave it out; records are written with acks=all',
    '--schema-registry --schema-registry-url': 'use `--registry URL`',
    '-K': 'use `--key-separator TEXT`',
    '-l -f --input': 'use `--file FILE`',
    '--csv --jsonl': 'use `--format csv` or `--format jsonl`',
    '--schema': 'use `--value-schema FILE`',
  },
  topics: {
    ...ANYWHERE,
    '--list -L': 'use `ottla topics list`',
    '--describe': 'use `ottla topics describe TOPIC`',
    '--create': 'use `ottla topics create TOPIC --partitions 3`',
    '--alter': 'use `ottla topics alter TOPIC --partitions 6`, or `ottla configs set --topic TOPIC NAME=VALUE`',
    '--delete': 'use `ottla topics delete TOPIC`',
    '--replica-assignment': 'create the topic, and then use `ottla cluster reassign FILE`',
    '--topic -t': 'name the topic after the command, as in `ottla topics describe TOPIC`',
    '--exclude-internal': 'leave it out; only `ottla topics list --internal` shows internal topics',
    '--under-replicated-partitions --unavailable-partitions --under-min-isr-partitions':
      'use `ottla topics describe --unhealthy`',
  },
  groups: {
    ...ANYWHERE,
    '--list --all-groups --state': 'use `ottla groups list`',
    '--describe --members --offsets': 'use `ottla groups describe GROUP`',
    '--delete': 'use `ottla groups delete GROUP`',
    '--delete-offsets': 'use `ottla groups delete-offsets GROUP --topic TOPIC`',
    '--reset-offsets': 'use `ottla groups reset-offsets GROUP --to earliest`',
    '--group': 'name the group after the command, as in `ottla groups describe GROUP`',
    '--to-earliest --to-latest': 'use `--to earliest` or `--to latest`',
    '--to-offset --to-datetime --by-duration': 'use `--to 42`, `--to 2025-01-31T12:00Z` or `--to 2h`',
    '--all-topics': 'leave it out; without `--topic`, all topics of the group are reset',
    '--execute': 'the command asks before a change; `--yes` skips the question',
  },
  configs: {
    ...ANYWHERE,
    '--describe': 'use `ottla configs list --topic TOPIC`',
    '--alter --add-config': 'use `ottla configs set --topic TOPIC NAME=VALUE`',
    '--delete-config': 'use `ottla configs unset --topic TOPIC NAME`',
    '--entity-type --entity-name':
      'use `--topic TOPIC`, `--broker ID`, `--group GROUP`, `--user NAME` or `--client ID`',
    '--entity-default --broker-defaults': "use `--cluster`, or the name '<default>' for a user or client",
  },
  transactions: {
    ...ANYWHERE,
    '--transactional-id --transactionalId': 'name it after the command, as in `ottla transactions describe ID`',
    '--duration-filter': 'use `--longer-than 5m`',
    '--topic': 'name the topic after the command: `ottla transactions hanging TOPIC`',
    '--broker-id --max-transaction-timeout':
      'leave it out; `ottla transactions hanging` examines all open transactions',
    '--producer-id --producer-epoch --coordinator-epoch': 'use `--start-offset OFFSET`; the rest is looked up',
  },
  quotas: {
    ...ANYWHERE,
    '--describe --entity-type --entity-name': 'use `ottla quotas list`, or `ottla configs list --user NAME`',
    '--alter --add-config --delete-config': 'use `ottla configs set --user NAME producer_byte_rate=5MiB`',
  },
  acls: {
    ...ANYWHERE,
    '--list': 'use `ottla acls list`',
    '--add': 'use `ottla acls create --principal NAME`',
    '--remove': 'use `ottla acls delete --principal NAME`',
    '--allow-principal --deny-principal': 'use `--principal NAME`, with `--deny` to deny',
    '--allow-host --deny-host': 'use `--host ADDRESS`',
    '--resource-pattern-type': 'use `--prefixed`',
  },
  cluster: {
    ...ANYWHERE,
    '--generate --topics-to-move-json-file --broker-list':
      'use `ottla cluster balance TOPIC --dry-run` or `ottla cluster drain 4 --dry-run`',
    '--reassignment-json-file --execute --additional': 'use `ottla cluster reassign FILE`, which asks before a change',
    '--verify': 'run `ottla cluster reassign FILE` again; it waits for the moves, and removes its throttles',
    '--cancel --preserve-throttles': 'use `ottla cluster cancel`, which keeps the throttles that you have set',
    '--replica-alter-log-dirs-throttle': 'use `--throttle 50MiB`, which also limits moves between disks',
    '--id': 'name the node after the command, as in `ottla cluster remove 4`',
    '--controller-id -i': 'name the node after the command, as in `ottla cluster remove-voter 3`',
    '--controller-directory-id -d': 'leave it out; the command finds the directory id',
    '--status --replication': 'use `ottla cluster quorum --verbose`',
  },
  mirror: {
    ...ANYWHERE,
    '--from --source-bootstrap-server': 'to run a mirror, name its source after the command, without a flag',
    '--target --to': 'use `--bootstrap-server HOST:PORT`',
    '--consumer.config --source-command-config': 'use `--source-config FILE`',
    '--topic --include --whitelist': "use `--topics 'shop-*'`",
    '--registry': "use `--source-registry URL`; the target's registry needs no flag",
    '--follow': 'leave it out; a mirror runs until it is stopped or promoted',
  },
  features: { ...ANYWHERE, '--feature --metadata': 'use `ottla features upgrade NAME=LEVEL`' },
  schemas: {
    '-b --bootstrap-server --url --schema-registry --schema-registry-url': 'use `--registry URL`; no broker is needed',
    '--subject --topic --version': 'use arguments, as in `ottla schemas get orders-value 2`',
    '--schema --file': 'name the file after the subject: `ottla schemas register SUBJECT FILE`',
  },
}

/** Adds hints to the usage errors of a command and its subcommands, such as what to use for a Kafka tool's flag. */
export function addFlagHints(command: Command, family = ''): void {
  const { outputError } = command.configureOutput()
  command.configureOutput({
    outputError: (text, write) => {
      const hints = hintsFor(command, FLAG_HINTS[family] ?? {})
      // If there is a hint, drop Commander's "Did you mean" line, which only guesses by spelling.
      outputError!(hints.length > 0 ? text.replace(/^\(Did you mean .*\n/m, '') + hints.join('') : text, write)
    },
  })
  for (const subcommand of command.commands) addFlagHints(subcommand, family || subcommand.name())
}

/** Returns the hints for the unknown flags, which Commander leaves in `command.args`. */
function hintsFor(command: Command, hints: Hints): string[] {
  // If a flag has two hints, the later one wins. So a command's own hint overrides the general one in ANYWHERE.
  const byFlag = new Map(Object.entries(hints).flatMap(([flags, hint]) => flags.split(' ').map(flag => [flag, hint])))
  const flags = new Set(command.args.map(word => (word.startsWith('--') ? word.split('=')[0]! : word.slice(0, 2))))
  const lines = [...flags].filter(flag => byFlag.has(flag)).map(flag => `  ${flag}: ${byFlag.get(flag)}\n`)
  const hasSecondWord =
    command.name() === 'produce' && command.args.length === 2 && !command.args.some(word => /^-./.test(word))
  return hasSecondWord ? ['  Name a file with `--file FILE`. Other input comes from standard input.\n'] : lines
}
