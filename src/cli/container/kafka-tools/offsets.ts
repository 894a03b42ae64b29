/** The stand-in for Kafka's script kafka-get-offsets. */
import { sortedBy } from '../../../base/lists.js'
import type { Client } from '../../../kafka-client/client.js'
import { Failure, usage } from '../../../kafka-client/failure.js'
import { listOffsets } from '../../../kafka-client/offsets.js'
import { nameOf, type TopicPartition } from '../../../kafka-client/partitions.js'
import { printable } from '../../../runtime/text.js'
import type { Tool, ToolArguments } from './tool.js'
import { patternOf, selectionOf } from './topics.js'

/** The names for the special timestamps of ListOffsets, in the order -1, -2, and so on. */
const TIMES = ['latest', 'earliest', 'max-timestamp', 'earliest-local', 'latest-tiered', 'earliest-pending-upload']

export const kafkaGetOffsets: Tool = {
  options: { flags: ['exclude-internal-topics'], values: ['topic', 'partitions', 'topic-partitions', 'time'] },
  supported: '--topic, --partitions, --topic-partitions, --time and --exclude-internal-topics',
  instead: 'ottla topics describe',
  taskOf: args => {
    args.expectOperands()
    const select = selectionOf(args, 'exclude-internal-topics')
    const timestamp = timestampOf(args.one('time') ?? 'latest')
    const numbers = args.one('partitions') ?? ''
    if (!/^(\d+(,\d+)*)?$/.test(numbers)) throw usage('--partitions expects numbers, separated by commas')
    const ranges = rangesOf(args)
    const isWanted = ({ topic, partition }: TopicPartition): boolean =>
      (numbers === '' || numbers.split(',').map(Number).includes(partition)) &&
      ranges.some(({ pattern, from, to }) => pattern.test(topic) && partition >= from && partition < to)
    const run = async (client: Client): Promise<string[]> => {
      const all = (await select(client)).flatMap(topic => topic.partitions)
      const partitions = sortedBy(all, nameOf).filter(isWanted)
      if (partitions.length === 0) throw new Failure('Could not match any topic-partitions with the specified filters')
      const offsets = await listOffsets(client, partitions, timestamp)
      // Like Kafka's tool, this leaves out the partitions that have no such offset.
      const found = partitions.filter(one => offsets.get(nameOf(one))! >= 0)
      return found.map(one => printable(`${one.topic}:${one.partition}:${offsets.get(nameOf(one))}`))
    }
    return { run }
  },
}

/** Parses --topic-partitions, such as `orders:1,events.*:0-3,:5-`. A range does not include its end. */
function rangesOf(args: ToolArguments): { pattern: RegExp; from: number; to: number }[] {
  if (args.has('topic-partitions') && (args.has('topic') || args.has('partitions'))) {
    throw usage('--topic-partitions cannot be used with --topic or --partitions')
  }
  return (args.one('topic-partitions') ?? '').split(',').map(text => {
    const [, topic, only, from, to] = /^([^:]*)(?::(?:(\d+)|(\d*)-(\d*)))?$/.exec(text) ?? []
    if (topic === undefined) throw usage(`--topic-partitions ${text}: expected TOPIC, TOPIC:N or TOPIC:FROM-TO`)
    const range = only
      ? { from: Number(only), to: Number(only) + 1 }
      : { from: Number(from || 0), to: Number(to || Infinity) }
    return { pattern: patternOf(topic || '.*'), ...range }
  })
}

function timestampOf(text: string): number {
  if (TIMES.includes(text)) return -1 - TIMES.indexOf(text)
  if (/^-?\d{1,19}$/.test(text) && Number(text) >= -TIMES.length) return Number(text)
  throw usage(`--time expects milliseconds since 1970, or one of ${TIMES.join(', ')}`)
}
