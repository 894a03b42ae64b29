import { Member, Queue, range, WAIT } from '../../ask/share-fetch/queue.js'
import { findShareCoordinator } from '../../ask/share-state.js'
import { ask, type Step } from '../../ask/step.js'
import { alter, configsOf, GROUP, repeatStep, Topic } from './topic.js'

const [ACCEPT, RELEASE, REJECT] = [1, 2, 3]

/** A share group reads remote records, and copies one of them to its dead-letter topic. */
export function shareGroupSteps(): Step[] {
  const queue = new Queue('remote')
  const topic = new Topic(queue.name)
  const member = new Member(queue, 'AAAAAAAAAAAAAAAAAAAABw')
  const letters = new Topic('dlq.remote')
  const configs = configsOf({ 'errors.deadletterqueue.group.enable': true })
  const fill = [
    alter(GROUP, queue.name, {
      'errors.deadletterqueue.topic.name': letters.name,
      'errors.deadletterqueue.copy.record.enable': true,
    }),
    ask('CreateTopics', 4, { topics: [{ name: letters.name, numPartitions: 1, replicationFactor: 1, configs }] }),
    ...letters.find(),
    ...topic.create(),
    ...topic.fillUntil(3),
    topic.untilCopied(),
    ...topic.keepLocalFrom(2),
    findShareCoordinator(),
    queue.initialize(1, 4),
  ]
  const last = (index: number) => topic.base(index + 1) - 1
  return [
    ...fill,
    member.openUntil(4),
    member.acknowledge([range(4, 8, RELEASE), range(9, last(0), ACCEPT)]),
    member.fetch({ ...WAIT, maxRecords: 5, batchSize: 5 }),
    member.acknowledge([range(4, 4, REJECT), range(5, 8, ACCEPT)]),
    repeatStep({ ...letters.fetch(0), batches: true }, '/responses/0/partitions/0/highWatermark', 1),
    ...[1, 2].flatMap(index => [
      member.fetch(WAIT),
      member.acknowledge([range(topic.base(index), last(index), ACCEPT)]),
    ]),
    member.fetch(WAIT),
    { close: member.on },
  ]
}
