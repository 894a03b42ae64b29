/** Short-lived producers, which send with `acks=0` and disconnect. */
import { LIBRARIES } from '../clients/application.js'
import type { Day } from '../day.js'
import type { Story } from '../story.js'
import { messagesOf } from './messages.js'

const REQUESTS = Array.from({ length: 10 }, (_, request) => messagesOf(`request-${request}`, 20))

/** Each library writes to a partition that nobody has used since the node started. */
async function sendAndExit(day: Day): Promise<void> {
  for (const library of LIBRARIES) await day.createTopic(`${library}-job`, {}, [[1]])
  await day.nodes.restart()
  await day.untilInSync()
  await day.traffic.resume('after the restart')

  for (const library of LIBRARIES) {
    await day.traffic.sendAndExit(library, `${library}-job`, REQUESTS)
    await day.observeRecords(`${library}-job`, REQUESTS.flat().length)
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
