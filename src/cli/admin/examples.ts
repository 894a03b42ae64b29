import type { Command } from 'commander'

/**
 * The examples in the help of each command, without the command's name. A command with subcommands also shows the first
 * example of each subcommand. A test parses all examples.
 */
const EXAMPLES: Readonly<Record<string, readonly string[]>> = {
  '': ['start --dev --console --registry', 'topics create orders', 'consume orders --follow', 'consume --help'],
  start: [
    '',
    '--host 0.0.0.0',
    '--ephemeral --port 0 --seed seed.yaml',
    'server.properties --override num.partitions=3',
  ],
  check: [
    '--topic orders --group billing --done done.txt -- node consumer.js',
    '--topic payments --group receipts --output receipts --exactly-once -- python pipeline.py',
  ],
  cluster: ['--nodes 3 --console'],
  'cluster init': ['--hosts kafka-1,kafka-2,kafka-3', '--out prod --certificates ./certificates'],
  'cluster describe': ['-b localhost:9092'],
  'cluster quorum': ['--json', '--verbose'],
  'cluster safe-to-stop': ['2 --wait 10m', '4 5 --json'],
  'cluster remove': ['4 --dry-run', '4 5 --throttle 100MiB', '1 --keep-voter'],
  'cluster add-voter': ['4', '4 --endpoint CONTROLLER://kafka-4:9093 --dry-run'],
  'cluster remove-voter': ['3'],
  'cluster log-dirs': ['orders'],
  'cluster elect-leaders': ['', 'orders', '--unclean --dry-run', 'orders --unclean --partition 0'],
  'cluster reassignments': ['--wait'],
  'cluster balance': ['--dry-run', '--throttle 200MiB --parallel 20 --yes', 'orders --leaders'],
  'cluster drain': ['4', '2 --dir /disks/b'],
  'cluster uncordon': ['4', '2 --dir /disks/b'],
  'cluster cancel': [''],
  'cluster assignment': ['orders > before.json'],
  'cluster reassign': ['reassignment.json --dry-run', '- --yes < before.json'],
  'cluster move': ['orders --node 2 --to-dir /disks/b', 'orders --partition 0,1 --node 2 --to-dir /disks/b'],
  'cluster scrub': ['', '--topic orders --json', '--dir /var/lib/ottla'],
  'cluster give-up-damaged': ['--topic orders --partition 0 --dry-run'],
  'docker-start': ['KAFKA_NUM_PARTITIONS=3'],
  health: ['localhost:9092'],
  console: ['localhost:9092 --registry http://localhost:8081', '--profile prod --read-only --listen 8090'],
  doctor: ['localhost:9092', 'kafka.example.com:9093 --command-config client.properties', '--profile prod'],
  format: ['server.properties --standalone'],
  certificates: ['--node node-1=localhost,127.0.0.1 --client alice'],
  'recover-quorum': ['server.properties', 'server.properties --lost 2,3 --dry-run'],
  restore: [
    '/backups/prod -b localhost:9092 --topics orders',
    '/backups/prod --profile prod --topics orders --as orders-before --at 2h --without groups',
    '/backups/prod --data ottla-data',
    's3://backups/prod --data ottla-cluster --nodes 3 --at 2025-01-31T12:00Z --dry-run',
    's3://backups/prod --config server.properties --brokers 1,2,3 --label january',
  ],
  'random-uuid': [''],
  apply: [
    'kafka.yaml --profile prod',
    'kafka.yaml prod.yaml --prune --dry-run',
    'kafka.yaml --yes --reset-password billing',
  ],
  export: ['--profile prod > kafka.yaml', '--only topics,acls'],
  'topics list': ['', '--internal --profile prod'],
  'topics describe': ['orders', '--unhealthy'],
  'topics create': [
    'orders --partitions 3 --config retention.ms=7d',
    'prices -c cleanup.policy=compact',
    'events --tiered --local-retention 1h -c retention.ms=365d',
  ],
  'topics alter': [
    'orders --partitions 6',
    '__consumer_offsets --replication-factor 3',
    'orders --tiered --local-retention 10GiB',
  ],
  'topics truncate': ['orders --before 30d --dry-run', 'orders --partition 0 --before 1000'],
  'topics empty': ['orders --dry-run', 'orders --yes'],
  'topics delete': ['orders', 'scratch --if-exists --yes'],
  produce: [
    'orders --file orders.txt --key-separator :',
    'payments --json --file failed.jsonl --registry http://localhost:8081',
    'customers --file customers.csv --key-column id --dry-run',
    'payments --file payments.jsonl --value-schema payment.avsc',
    'images --raw --file logo.png --key logo',
  ],
  consume: [
    'orders --from 2h --verbose',
    'orders --follow --from latest',
    'orders --key anna --count 10 --json',
    `payments --registry http://localhost:8081 --filter 'value.status == "FAILED" && value.amount > 100.00'`,
    'payments --profile prod --columns key,value.amount > payments.csv',
    'payments --value-schema payment.proto --key-format long',
    'orders --group export --json >> orders.jsonl',
  ],
  replay: ['orders-dead --to orders --group replay', 'orders-dead --to orders --group replay --count 1'],
  'schemas list': ['--registry http://localhost:8081', 'orders --deleted'],
  'schemas get': ['orders-value', 'orders-value 2 > order.avsc', 'orders-value --versions', '--id 7'],
  'schemas register': ['orders-value order.avsc', 'orders-value protos/shop/order.proto --proto-path protos'],
  'schemas check': ['orders-value order.avsc'],
  'schemas diff': ['orders-value order.avsc', 'orders-value', 'orders-value 1 3'],
  'schemas delete': ['orders-value 2', 'orders-value --permanent --dry-run'],
  'schemas level': ['orders-value --set FULL_TRANSITIVE', 'orders-value --unset', ''],
  'groups list': ['', '--topic orders'],
  'groups describe': ['billing'],
  'groups reset-offsets': ['billing --to 2h --dry-run', 'billing --topic orders --partition 0 --shift-by 1'],
  'groups delete-offsets': ['billing --topic orders'],
  'groups delete': ['billing'],
  'transactions list': ['', '--state open --longer-than 5m'],
  'transactions describe': ['transfers'],
  'transactions hanging': ['', 'orders --partition 0'],
  'transactions abort': ['transfers', '--topic orders --partition 0 --start-offset 1042 --dry-run'],
  'quotas list': [''],
  'configs list': ['--topic orders', '--broker 1 --all'],
  'configs set': ['--topic orders retention.ms=7d retention.bytes=10GiB', '--user alice producer_byte_rate=5MiB'],
  'configs unset': ['--topic orders retention.ms'],
  'acls list': ['--topic orders'],
  'acls create': [
    '--principal alice --consumer --topic orders --group billing',
    '--principal bob --deny --operation write --topic shop- --prefixed',
  ],
  'acls delete': ['--principal bob --dry-run'],
  'users list': [''],
  'users set': ['alice', 'alice --mechanism SCRAM-SHA-512 < password.txt'],
  'users delete': ['alice'],
  'features list': [''],
  'features upgrade': ['--dry-run', 'share.version=1'],
  'features downgrade': ['share.version=0'],
  backup: [
    '/backups/prod -b localhost:9092',
    "'s3://backups/prod?region=eu-west-1' --profile prod --follow 5m --keep 30d",
    "/backups/shop --topics 'shop-*' --exclude shop-logs",
  ],
  'backup list': ['/backups/prod'],
  'backup verify': ['/backups/prod', '/backups/prod --all --json', '/backups/prod --against localhost:9092'],
  'backup prune': ['/backups/prod --keep 30d --dry-run'],
  mirror: [
    'kafka-1:9092 -b localhost:9092',
    "kafka-1:9093 --source-config kafka.properties --profile prod --topics 'shop-*' --acls",
    '--source-profile prod --profile standby --throttle 50MiB',
  ],
  'mirror status': ['-b localhost:9092', '--profile standby --verbose'],
  'mirror verify': ['kafka-1:9092 -b localhost:9092', '--source-profile prod --profile standby'],
  'mirror promote': ['-b localhost:9092', '--profile standby --no-wait --dry-run'],
  'set-aside list': ['server.properties', '/var/lib/kafka/data --kind loss'],
  'set-aside export': ['server.properties --topic orders'],
  'set-aside delete': ['server.properties --topic orders --dry-run'],
  'profiles list': [''],
  'profiles add': [
    'dev -b localhost:9092 --registry http://localhost:8081 --use',
    'prod -b kafka.example.com:9093 --command-config prod.properties',
  ],
  'profiles show': ['prod'],
  'profiles use': ['prod', '--none'],
  'profiles remove': ['prod'],
  completion: ['bash'],
}

export function addExamples(command: Command, path = ''): void {
  const pathOf = (subcommand: Command) => `${path} ${subcommand.name()}`.trim()
  command.addHelpText('after', () => {
    const firsts = path === '' ? [] : command.commands.flatMap(one => linesOf(pathOf(one)).slice(0, 1))
    const lines = [...linesOf(path), ...firsts]
    return lines.length === 0 ? '' : ['\nExamples:', ...lines].join('\n')
  })
  for (const subcommand of command.commands) addExamples(subcommand, pathOf(subcommand))
}

function linesOf(path: string): string[] {
  return (EXAMPLES[path] ?? []).map(rest => `  ${['ottla', path, rest].filter(Boolean).join(' ')}`)
}
