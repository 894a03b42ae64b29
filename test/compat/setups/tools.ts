/** Runs the commands of init containers with Kafka's tools and with the image's, each against an Ottla node of its own. */
import { STANDARD_AUTHORIZER } from '#src/config/authorizer.js'
import { startBroker } from '#src/index.js'
import { runScript } from '../../src/cli/container/kafka-tools/support.js'
import { atEnd } from '../../support/system/at-end.js'
import { ToolServer } from '../tool-server.js'
import type { Outcome, Part } from './part.js'

type Run = (tool: string, args: readonly string[]) => Promise<{ code: number | null; stdout: string; stderr: string }>

const ALTER_USER = 'configs --alter --entity-type users --entity-name'
const ADD = 'acls --add --allow-principal User:al'
const REMOVE = 'acls --remove --force'

/** The commands in the order in which they run. Those that only one side accepts come last, so both have the same state. */
const COMMANDS = [
  `${ALTER_USER} al --add-config SCRAM-SHA-256=[iterations=8192,password=x]`,
  `${ALTER_USER} al --add-config SCRAM-SHA-512=[password=a,b=c]`,
  `${ALTER_USER} ed --add-config SCRAM-SHA-512=[password=x,iterations=8192]`,
  'configs --alter --user bo --add-config SCRAM-SHA-512=[iterations=8192,password=x],SCRAM-SHA-512=[password=y]',
  ...[
    '[iterations=100,password=x]',
    '[iterations=99999,password=x]',
    '[name=al,password=x]',
    '[password=]',
    'password=x',
  ].map(credential => `${ALTER_USER} cy --add-config SCRAM-SHA-256=${credential}`),
  `${ALTER_USER} cy --add-config scram-sha-256=[password=x]`,
  `${ALTER_USER} cy --add-config SCRAM-SHA-256=[password=x],producer_byte_rate=1`,
  'configs --alter --user-defaults --add-config SCRAM-SHA-256=[password=x]',
  'configs --describe --entity-type users',
  `${ALTER_USER} al --delete-config SCRAM-SHA-512`,
  `${ALTER_USER} cy --delete-config SCRAM-SHA-512`,
  `${ALTER_USER} al --add-config producer_byte_rate=1024,request_percentage=12.5`,
  `${ALTER_USER} al --delete-config request_percentage`,
  `${ALTER_USER} al --delete-config consumer_byte_rate`,
  `${ALTER_USER} al --entity-type clients --entity-default --add-config consumer_byte_rate=2048`,
  'configs --alter --client-defaults --add-config consumer_byte_rate=1',
  'configs --alter --ip 10.0.0.1 --add-config connection_creation_rate=5',
  'configs --describe --user al',
  'configs --describe --user cy',
  'configs --describe --entity-type users --entity-type clients',
  'configs --describe --entity-type ips',
  'configs --alter --topic t --add-config cleanup.policy=[compact,delete],retention.ms=5000,segment.ms=9999999',
  'configs --alter --topic t --delete-config segment.ms,segment.bytes',
  'configs --alter --topic t --add-config retention.mss=1',
  'configs --alter --topic t',
  'configs --describe --topic t',
  'configs --alter --broker 1 --add-config log.retention.ms=99999999',
  'configs --alter --entity-type brokers --entity-default --add-config message.max.bytes=2000000',
  'configs --describe --entity-type brokers',
  'configs --alter --group g --add-config consumer.session.timeout.ms=50000',
  'configs --describe --group g',

  `${ADD} --operation Read --topic t`,
  `${ADD} --operation READ --operation write --operation DescribeConfigs --topic t --topic u`,
  `${ADD} --allow-principal User:bo --allow-host 10.0.0.1 --allow-host 10.0.0.2 --deny-principal User:cy --group g`,
  `${ADD} --deny-principal User:al --deny-host 10.0.0.3 --operation Describe --cluster kafka-cluster --force`,
  `${ADD} --producer --idempotent --topic p --transactional-id x`,
  `${ADD} --producer --consumer --topic app. --group app. --resource-pattern-type PREFIXED`,
  `${ADD} --consumer --topic * --group *`,
  `${ADD} --producer --topic q --group skipped --cluster`,
  `${ADD} --topic r --cluster --resource-pattern-type prefixed`,
  `${ADD} --operation Describe --delegation-token d`,
  `${ADD} --operation CreateTokens --user-principal User:bo`,
  `${ADD} --topic orders* --allow-host localhost`,
  ...[
    '--operation Write --group g',
    '--operation Reed --topic t',
    '--consumer --topic t',
    '--idempotent --topic t',
  ].map(mistake => `${ADD} ${mistake}`),
  `${ADD} --producer --operation Read --topic t`,
  `${ADD} --topic t --resource-pattern-type match`,
  ADD,
  'acls --add --topic t',
  'acls --add --allow-principal al --topic t',
  'acls --list',
  'acls --list --topic app.x --resource-pattern-type match',
  'acls --list --principal User:bo --principal User:cy',
  'acls --remove --allow-principal User:al --operation Read --topic t',
  `${REMOVE} --allow-principal User:al --operation Read --topic t`,
  `${REMOVE} --allow-principal User:bo --group g`,
  `${REMOVE} --allow-principal User:al --producer --idempotent --topic p`,
  `${REMOVE} --topic app.x --resource-pattern-type match`,
  `${REMOVE} --topic u --topic absent`,
  'acls --list',

  `${ALTER_USER} di --add-config SCRAM-SHA-256=[iterations=8192,password=x],SCRAM-SHA-512=[password=x]`,
  `${ALTER_USER} al --add-config SCRAM-SHA-512=[password=x,iterations=8192]`,
  'acls --add --deny-principal User:al --topic orders*',
  `${ADD} --deny-host 10.0.0.1 --topic v`,
  `${REMOVE} --operation Read --group g`,
]

export const toolsPart: Part = {
  about: 'kafka-configs and kafka-acls of the image',
  explained: [
    { name: / di /, ottla: /^status 0/, reason: 'one command may set both SCRAM mechanisms' },
    {
      name: /--deny-principal User:al --topic orders\*|--topic v$/,
      ottla: /^status 1$/,
      reason: 'a Deny must match something',
    },
    { name: / al .*password=x,iterations/, ottla: /^status 1$/, reason: 'a doubtful password replaces none' },
    { name: /--force --operation Read/, ottla: /^status 1$/, reason: '--remove never deletes more than it names' },
  ],
  async run() {
    const server = new ToolServer()
    using _server = atEnd(() => server.end())
    const [kafka, ottla] = [await resultsOf((tool, args) => server.run(tool, args, {})), await resultsOf(runScript)]
    return COMMANDS.map((command, at): Outcome => {
      const details = `${kafka[at]!.stderr.slice(0, 300)}\n${ottla[at]!.stderr}`
      return { name: `${at + 1}: ${command}`, kafka: kafka[at]!.text, ottla: ottla[at]!.text, details }
    })
  },
}

async function resultsOf(run: Run): Promise<{ text: string; stderr: string }[]> {
  const options = { 'authorizer.class.name': STANDARD_AUTHORIZER, 'super.users': 'User:ANONYMOUS' }
  await using node = await startBroker({ options, topics: { t: {} } })
  const results = []
  for (const command of COMMANDS) {
    const [tool, ...args] = command.split(' ')
    const { code, stdout, stderr } = await run(tool!, ['--bootstrap-server', node.bootstrapServers, ...args])
    // Errors are worded differently: Kafka's tools print stack traces, and even passwords.
    results.push({ text: code === 0 ? `status 0\n${sorted(stdout)}` : `status ${code}`, stderr })
  }
  return results
}

/** Kafka's tools print in the order of hash tables. So each entry gets its heading, and then all lines are sorted. */
function sorted(output: string): string {
  let heading = ''
  const lines = output.split('\n').map(line => {
    if (/^\s/.test(line)) return heading + line.replace(/^ \t/, '\t')
    heading = line
    return line
  })
  return lines.sort().join('\n')
}
