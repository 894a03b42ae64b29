import { setMaxListeners } from 'node:events'
import { Failure, Status } from '../../../kafka-client/failure.js'
import { REAL_TIME } from '../../../runtime/node/real-time.js'
import type { MirrorJob } from '../../../tools/mirror/types.js'
import { type AdminSession, interruptible } from '../session.js'
import type { SourceConnector } from './source.js'

/** How long an interrupted job may still use the target, to store its status. */
const GRACE_MS = 3000

type JobPorts = Pick<MirrorJob, 'target' | 'clock' | 'signal' | 'say'>

/** Runs a mirror or a promotion that SIGINT and SIGTERM can interrupt, even while a cluster hangs. */
export async function runJob(session: AdminSession, source: SourceConnector, work: (ports: JobPorts) => Promise<void>) {
  let timer: NodeJS.Timeout | undefined
  const say: JobPorts['say'] = (kind, text) => session.terminal.note(`${kind === 'note' ? 'Note' : 'Problem'}: ${text}`)
  try {
    await interruptible(async signal => {
      setMaxListeners(0, signal)
      const late = new Promise<void>(resolve => {
        signal.addEventListener('abort', () => {
          timer = setTimeout(resolve, GRACE_MS)
        })
      })
      await Promise.race([work({ target: session.client, clock: REAL_TIME, signal, say }), late]).catch(error => {
        throw signal.aborted ? signal.reason : error
      })
    })
  } finally {
    clearTimeout(timer)
    source.close()
  }
}

export function isInterruption(error: unknown): boolean {
  return error instanceof Failure && error.status === Status.INTERRUPTED
}
