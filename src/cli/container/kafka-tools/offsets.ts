/** The stand-in for Kafka's script kafka-get-offsets. */
import { sortedBy } from '../../../base/lists.js'
import type { Client } from '../../../kafka-client/client.js'
import { Failure, usage } from '../../../kafka-client/failure.js'
import { listOffsets } from '../../../kafka-client/offsets.js'
import { nameOf } from '../../../kafka-client/partitions.js'
import { printable } from '../../../runtime/text.js'
import type { Tool } from './tool.js'
import { selectionOf } from './topics.js'

/** The names for the special timestamps of ListOffsets, in the order -1, -2, and so on. */
const TIMES = ['latest', 'earliest', 'max-timestamp', 'earliest-local', 'latest-tiered', 'earliest-pending-upload']

export const kafkaGetOffsets: Tool = {
  options: { topic: 'value', partitions: 'value', time: 'value', 'exclude-internal-topics': 'flag' },
  supported: '--topic, --partitions, --time and --exclude-internal-topics',
  instead: 'ottla topics describe',
  taskOf: args => {
    args.expectOperands()
    const select = selectionOf(args, 'exclude-internal-topics')
    const timestamp = timestampOf(args.one('time') ?? 'latest')
    const numbers = args.one('partitions') ?? ''
    if (!/^(\d+(,\d+)*)?$/.test(numbers)) throw usage('--partitions expects numbers, separated by commas')
    const isWanted = (partition: number) => numbers === '' || numbers.split(',').map(Number).includes(partition)
    const run = async (client: Client): Promise<string[]> => {
      const all = (await select(client)).flatMap(topic => topic.partitions)
      const partitions = sortedBy(all, nameOf).filter(({ partition }) => isWanted(partition))
      if (partitions.length === 0) throw new Failure('Could not match any topic-partitions with the specified filters')
      const offsets = await listOffsets(client, partitions, timestamp)
      // Like Kafka's tool, this leaves out the partitions that have no such offset.
      const found = partitions.filter(one => offsets.get(nameOf(one))! >= 0)
      return found.map(one => printable(`${one.topic}:${one.partition}:${offsets.get(nameOf(one))}`))
    }
    return { run }
  },
}

function timestampOf(text: string): number {
  if (TIMES.includes(text)) return -1 - TIMES.indexOf(text)
  if (/^-?\d{1,19}$/.test(text) && Number(text) >= -TIMES.length) return Number(text)
  throw usage(`--time expects milliseconds since 1970, or one of ${TIMES.join(', ')}`)
}
