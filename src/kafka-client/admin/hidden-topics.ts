import { ErrorCode } from '#protocol/errors.js'
import { DescribeLogDirs } from '#protocol/messages/describe-log-dirs.js'
import { Metadata } from '#protocol/messages/metadata.js'
import { unique } from '../../base/lists.js'
import { checked } from '../failure.js'
import type { Survey } from './survey.js'

/**
 * The topics on these brokers that the user may not describe. Metadata silently leaves them out, but a broker lists all
 * of its logs. Brokers that do not respond are skipped.
 */
export async function hiddenTopics(survey: Survey, brokers: readonly number[], visible: ReadonlySet<string>) {
  const lists = await Promise.all(
    brokers.map(async broker => {
      const response = await survey.ask(broker, DescribeLogDirs, { topics: null })
      const results = response === null ? [] : checked(response, `broker ${broker}`).results
      return results.flatMap(({ topics }) => topics.map(({ name }) => name))
    }),
  )
  const names = unique(lists.flat()).filter(name => !visible.has(name))
  if (names.length === 0) return []
  // Ask for each name, to tell forbidden topics from those that were just created or deleted.
  const request = { topics: names.map(name => ({ name })), allowAutoTopicCreation: false }
  const { topics } = await survey.client.toAny(Metadata, request)
  return topics.flatMap(({ name, errorCode }) => (errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED ? [name!] : []))
}
