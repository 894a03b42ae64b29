import { DescribeQuorum } from '#protocol/messages/describe-quorum.js'
import { OPEN_DIRECTORIES_TAG, OPEN_QUESTION_TAG, type OpenDirectory } from '#protocol/ottla/open-directories-tag.js'
import { METADATA_TOPIC } from '../../metadata/metadata-log.js'
import { addressOn } from '../../metadata/voters.js'
import { pauseUntil } from '../../runtime/pause.js'
import type { SurveyParts } from './link-survey.js'

type Parts = Pick<SurveyParts, 'config' | 'clock' | 'channel' | 'routes' | 'voters'>

/** Asks the other voters among `ids` which of their directories are open. Leaves out those that do not answer. */
export async function surveyDirectories(parts: Parts, ids: readonly number[]): Promise<OpenDirectory[]> {
  const { config, clock, channel, routes, voters } = parts
  const request = {
    topics: [{ topicName: METADATA_TOPIC, partitions: [{ partitionIndex: 0 }] }],
    ...OPEN_QUESTION_TAG.write({ voters: [] }),
  }
  const found: OpenDirectory[] = []
  const asking = voters().map(async ({ key: { id }, endpoints }) => {
    const named = addressOn(endpoints, config.listenerName)
    if (id === config.nodeId || !ids.includes(id) || named === null) return
    const response = await channel.to(id, routes.resolve(id, named), 'describeQuorum').send(DescribeQuorum, 0, request)
    found.push(...(OPEN_DIRECTORIES_TAG.read(response)?.directories.filter(({ nodeId }) => nodeId === id) ?? []))
  })
  await pauseUntil(clock, clock.now() + config.requestTimeoutMs / 2, Promise.allSettled(asking))
  return [...found]
}
