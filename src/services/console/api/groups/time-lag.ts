/**
 * Measures a group's lag in time. Kafka has no request for the timestamp at an offset, so this fetches the next message
 * of each partition that has lag. The number of partitions and the time are limited, because an open page repeats it.
 */
import { ErrorCode } from '#protocol/errors.js'
import { HttpError } from '../../../../base/http.js'
import { groupBy, sortedBy } from '../../../../base/lists.js'
import { Deadline } from '../../../../base/retry.js'
import { Survey } from '../../../../kafka-client/admin/survey.js'
import type { Client } from '../../../../kafka-client/client.js'
import { Failure, hasCode } from '../../../../kafka-client/failure.js'
import { wallTime } from '../../../../runtime/node/real-time.js'
import type { Millis } from '../../../../runtime/ports.js'
import { BrowsedTopic, existingTopic } from '../messages/browsed-topic.js'
import { readLag } from './describe.js'
import { searchPartition } from './next-message.js'
import type { GroupPartition, TimeLag } from './types.js'

const PARTITIONS_MAX = 100
const SEARCH_MS_MAX: Millis = 2000
/** One message is enough. A broker returns the first batch even if it is larger than this. */
const FETCH_BYTES = 4096
const UNREADABLE = 'Some partitions could not be read.'
const TOO_SLOW = 'Some partitions could not be read in time.'

type PartitionAge = TimeLag['partitions'][number]

export async function readTimeLag(client: Client, name: string, partitionsMax = PARTITIONS_MAX): Promise<TimeLag> {
  const survey = new Survey(client)
  const { group } = await readLag(survey, name)
  const committed = group.partitions.filter(({ offset }) => offset !== null)
  const ages = committed.filter(({ lag }) => lag === 0).map(({ topic, partition }) => ({ topic, partition, ms: 0 }))

  const lagging = sortedBy(
    committed.filter(({ lag }) => lag !== null && lag > 0),
    ({ lag }) => -lag!,
  )
  if (lagging.length > partitionsMax) survey.addGap(`Only the ${partitionsMax} partitions with the most lag were read.`)
  const reading = readAges(survey, lagging.slice(0, partitionsMax), age => ages.push(age))
  await survey.wait(reading, TOO_SLOW)

  const isComplete = committed.length > 0 && ages.length === committed.length
  const highest = ages.reduce((most, { ms }) => Math.max(most, ms), 0)
  return { ms: isComplete || highest > 0 ? highest : null, isComplete, partitions: [...ages], gaps: survey.gaps }
}

/** Reports the age of each partition's next message, one partition at a time. Failures become gaps of the survey. */
async function readAges(survey: Survey, lagging: readonly GroupPartition[], report: (age: PartitionAge) => void) {
  const { client } = survey
  const limits = { fetchBytes: FETCH_BYTES, deadline: new Deadline(SEARCH_MS_MAX) }
  const readTopic = async (topic: string, partitions: readonly GroupPartition[]) => {
    const offsets = new Map(partitions.map(({ partition, offset }) => [partition, offset!]))
    const log = new BrowsedTopic(client, await existingTopic(client, topic))
    const available = await log.bounds([...offsets.keys()])
    if (available.length < offsets.size) survey.addGap(UNREADABLE)
    for (const bounds of available) {
      const { partition } = bounds
      const { outcome, timestamp = -1 } = await searchPartition(log, bounds, offsets.get(partition)!, limits)
      if (outcome === 'unfinished') survey.addGap(TOO_SLOW)
      else if (outcome === 'end') report({ topic, partition, ms: 0 })
      else if (timestamp < 0) survey.addGap('Some messages have no timestamp.')
      else report({ topic, partition, ms: Math.max(0, wallTime() - timestamp) })
    }
  }

  for (const [topic, partitions] of groupBy(lagging, one => one.topic)) {
    if (limits.deadline.leftMs <= 0) return survey.addGap(TOO_SLOW)
    await readTopic(topic, partitions).catch(error => {
      if (!(error instanceof Failure || error instanceof HttpError)) throw error
      const isDenied = hasCode(error, ErrorCode.TOPIC_AUTHORIZATION_FAILED)
      survey.addGap(isDenied ? "You need the permission Read on the group's topics." : UNREADABLE)
    })
  }
}
