/** Short-lived producers, which send with `acks=0` and disconnect. */
import { LATEST, listOffsets } from '#src/kafka-client/offsets.js'
import { nameOf } from '#src/kafka-client/partitions.js'
import { LIBRARIES } from '../clients/application.js'
import type { Day } from '../day.js'
import type { Story } from '../story.js'
import { messagesOf } from './messages.js'

const REQUESTS = Array.from({ length: 10 }, (_, request) => messagesOf(`request-${request}`, 20))
const GREETING = { partition: 1, key: 'greeting', value: null }

/** Each library writes to a partition that nobody has used since the node started. */
async function sendAndExit(day: Day): Promise<void> {
  const { nodes, traffic } = day
  for (const library of LIBRARIES) await day.createTopic(`${library}-job`, {}, [[1], [1]])
  await nodes.restart()
  await day.untilInSync()
  await traffic.resume('after the restart')

  for (const library of LIBRARIES) {
    const topic = `${library}-job`
    await traffic.startJob(library, topic, [GREETING])
    const greeted = { topic, partition: GREETING.partition }
    await day.holds(async () => (await listOffsets(day.admin, [greeted], LATEST)).get(nameOf(greeted)) === 1)

    // The job is over before the node gets the CPU. Without the signals, that would be left to chance.
    nodes.signal('SIGSTOP')
    await traffic.sendAndExit(library, topic, REQUESTS)
    nodes.signal('SIGCONT')
    await traffic.flow(`after the ${library} job`)
    await day.observeRecords(topic, [GREETING, ...REQUESTS.flat()].length)
  }
}

export const JOB_STORIES: readonly Story[] = [
  {
    name: 'send-and-exit',
    about: 'a job sends to an unused partition with acks=0 and exits',
    nodes: 1,
    run: sendAndExit,
  },
  {
    name: 'send-and-exit-tls',
    about: 'a job sends with acks=0 over TLS and exits',
    nodes: 1,
    tls: true,
    run: sendAndExit,
  },
]
