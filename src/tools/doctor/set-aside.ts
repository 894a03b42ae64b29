import type { DescribeLogDirsResponse } from '#protocol/messages/describe-log-dirs.js'
import { shellWord } from '../../kafka-client/shell-word.js'
import { readSummaries } from '../../replication/set-aside/summary-tag.js'
import type { Finding } from './finding.js'

export function* setAsideFindings(nodeId: number, response: DescribeLogDirsResponse): Generator<Finding> {
  for (const { directory, kind, bytes, partitionCount, partitions } of readSummaries(response)) {
    const more = partitionCount - partitions.length
    const what = `${partitions.join(', ')}${more > 0 ? ` and ${more} more` : ''} (${bytes} bytes)`
    // The command is not among `commands`, because those get the address of the cluster and run anywhere.
    const look = `On the machine of that broker, run \`ottla set-aside list ${shellWord(directory)}\`.`
    const fix = `${look} Export what you need, and then delete it there (docs/operate/set-aside.md).`
    yield kind === 'loss'
      ? {
          id: 'records-set-aside',
          severity: 'warning',
          problem: `Broker ${nodeId} has set records of ${what} aside. This may be their last copy, and it expires.`,
          fix,
        }
      : {
          id: 'stray-logs',
          severity: 'warning',
          problem: `Broker ${nodeId} has logs of ${what} that the cluster does not use. They stay until you delete them.`,
          fix,
        }
  }
}
