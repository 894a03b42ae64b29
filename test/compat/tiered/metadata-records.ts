/** Kafka's tools decode the records of `__remote_log_metadata`. */
import assert from 'node:assert/strict'
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import type { TestNode } from '../../harness/node.js'
import { outputOf } from '../../harness/process.js'
import type { ToolServer } from '../tool-server.js'
import { METADATA_TOPIC } from './script/options.js'

const FORMATTER =
  'org.apache.kafka.server.log.remote.metadata.storage.serialization.RemoteLogMetadataSerde$RemoteLogMetadataFormatter'

const toolOutput = async (tools: ToolServer, tool: string, args: readonly string[]) =>
  outputOf(tool, await tools.run(tool, args, {}))

/** The records in the files of a node, as `dump-log` prints them. */
export async function dumpedRecords(tools: ToolServer, node: TestNode): Promise<string[]> {
  const files = readdirSync(node.data, { recursive: true, encoding: 'utf8' })
    .filter(path => path.startsWith(METADATA_TOPIC) && path.endsWith('.log'))
    .map(path => join(node.data, path))
  const output = await toolOutput(tools, 'dump-log', ['--remote-log-metadata-decoder', '--files', files.join()])
  const lines = output.split('\n').filter(line => line.startsWith('| offset'))
  for (const line of lines) assert.match(line, / keySize: -1 .* payload: RemoteLogSegmentMetadata/)
  return lines.map(line => line.replace(/.* payload: /, ''))
}

/** The first records of the topic, as the console consumer prints them with Kafka's formatter. */
export async function formattedRecords(tools: ToolServer, node: TestNode, count: number): Promise<string[]> {
  const source = ['--bootstrap-server', node.address, '--topic', METADATA_TOPIC, '--from-beginning']
  const args = [...source, '--formatter', FORMATTER, '--max-messages', String(count)]
  const output = await toolOutput(tools, 'console-consumer', args)
  return [...output.matchAll(/^partition: \d+, offset: \d+, value: (.*)$/gm)].map(found => found[1]!)
}

/** The records of each segment in their order, without ids and times of events, by partition and start offset. */
export function historiesOf(records: readonly string[]): Record<string, string> {
  const names = new Map<string, string>()
  const histories: Record<string, string> = {}
  for (const record of records) {
    const [whole, partition, id = ''] = /RemoteLogSegmentId\{topicIdPartition=.{22}:(\S+), id=(.{22})\}/.exec(record)!
    if (!names.has(id)) names.set(id, `${partition} ${/startOffset=(\d+)/.exec(record)?.[1]}`)
    const name = names.get(id)!
    histories[name] = `${histories[name] ?? ''}${record.replace(whole, '').replace(/eventTimestampMs=\d+/, '')}\n`
  }
  return histories
}
