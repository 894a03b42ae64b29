/** Lets Kafka's tools and the image's describe the same Ottla cluster. */
import { runScript } from '../../src/cli/container/kafka-tools/support.js'
import { startTroubledCluster } from '../../src/cli/container/kafka-tools/troubled-cluster.js'
import { ToolServer } from '../tool-server.js'
import type { Outcome, Part } from './part.js'

const FILTERS = ['under-replicated', 'unavailable', 'under-min-isr', 'at-min-isr']

const COMMANDS = [
  'topics --list',
  'topics --describe --topic strict',
  'topics --describe --topic moving',
  'topics --describe --topic absent',
  'topics --describe --topic absent --if-exists',
  'topics --describe --exclude-internal --topics-with-overrides',
  ...FILTERS.map(filter => `topics --describe --exclude-internal --${filter}-partitions`),
  'topics --create --topic __consumer_offsets --if-not-exists',
  'reassign-partitions --list',
  'get-offsets --exclude-internal-topics',
  'get-offsets --topic moving --time max-timestamp',
  'consumer-groups --list',
  'consumer-groups --list --state --type',
  ...['idle', 'static', 'joining', 'absent'].flatMap(group =>
    ['offsets', 'members', 'state'].map(view => `consumer-groups --describe --group ${group} --${view}`),
  ),
  'consumer-groups --describe --all-groups',
  'cluster cluster-id',
  'cluster list-endpoints',
  'cluster list-endpoints --include-fenced-brokers',
  'features describe',
  'metadata-quorum describe --status',
  'metadata-quorum describe --replication',
  'broker-api-versions',
]

export const descriptionsPart: Part = {
  about: "the image's scripts that describe topics, groups and the cluster",
  explained: [{ name: /--group absent/, ottla: /Group absent not found/, reason: 'errors are worded differently' }],
  async run() {
    const server = new ToolServer()
    const closers: (() => unknown)[] = [() => server.end()]
    try {
      const address = await startTroubledCluster({ after: close => closers.unshift(close) })
      const outcomes: Outcome[] = []
      for (const name of COMMANDS) {
        const [tool = '', ...words] = name.split(' ')
        const target = ['--bootstrap-server', address]
        const args = tool === 'cluster' ? [...words, ...target] : [...target, ...words]
        const [kafka, ottla] = [await server.run(tool, args, {}), await runScript(tool, args)]
        const details = `${kafka.stderr.slice(0, 300)}\n${ottla.stderr}`
        outcomes.push({ name, kafka: textOf(tool, kafka), ottla: textOf(tool, ottla), details })
      }
      return outcomes
    } finally {
      for (const close of closers) await close()
    }
  },
}

/** What changes by itself. */
const IGNORED: Readonly<Record<string, RegExp>> = {
  'metadata-quorum': /(?<=(Epoch|mark|Lag\w*): +|\t)-?\d+ *(?=\s)/g,
  features: /(?<=Epoch: )\d+/g,
}

/** Sorts the lines, because Kafka's tools print in the order of hash tables. `$` shows the spaces at their ends. */
function textOf(tool: string, { code, stdout }: { code: number | null; stdout: string }): string {
  if (code !== 0) return `status ${code}`
  const steady = IGNORED[tool] === undefined ? stdout : stdout.replace(IGNORED[tool], '?')
  return `status 0\n${steady.split('\n').sort().join('$\n')}`
}
