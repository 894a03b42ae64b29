import { setMaxListeners } from 'node:events'
import { findOtherCluster, nameOtherCluster } from '../../kafka-client/cluster-identity.js'
import { Failure, isOutage } from '../../kafka-client/failure.js'
import { textOf } from '../transfer/report.js'
import { runMirror } from './mirror.js'
import { sourceIdentityOf } from './source-identity.js'
import { describeStatus, getWriter } from './status.js'
import type { MirrorState } from './target/state.js'
import type { StateReader } from './target/state-log.js'
import type { MirrorSource, PromotionJob } from './types.js'

const POLL_MS = 100
/** A mirror that stores no heartbeat for this long is replaced. */
const SILENCE_MS = 5000

/**
 * Waits until the target has everything, and the source gets nothing new. Resolves with false if the source is gone.
 * If the mirror does not run, or cannot reach the source, this process does its work meanwhile.
 */
export async function catchUp(job: PromotionJob, reader: StateReader, waitMs: number): Promise<boolean> {
  const { origin, checkpoint, heartbeat } = (await reader.catchUp()).values
  if (origin === undefined) return false
  // The next checkpoint may have begun before this command.
  const wanted = (checkpoint?.number ?? 0) + 2
  let deadline = job.clock.now() + waitMs
  let heard = { number: heartbeat?.number, at: job.clock.now() }
  const stop = new AbortController()
  setMaxListeners(0, stop.signal)
  let own: { readonly ended: Promise<void>; readonly afterHeartbeat: number | undefined } | null = null
  try {
    for (; ; await job.clock.pause(POLL_MS, job.signal)) {
      job.signal.throwIfAborted()
      stop.signal.throwIfAborted()
      const { values } = await reader.catchUp()
      if (values.checkpoint?.isQuiet && values.checkpoint.number >= wanted) return true
      if (values.heartbeat?.number !== heard.number) heard = { number: values.heartbeat?.number, at: job.clock.now() }
      const isSilent = !values.heartbeat?.isRunning || job.clock.now() - heard.at > SILENCE_MS
      const isCutOff =
        heard.number !== (own?.afterHeartbeat ?? heartbeat?.number) && !values.heartbeat?.isSourceReachable
      if (isCutOff || (isSilent && own === null)) {
        const source = await reachSource(job, reader.state, isCutOff)
        if (source === null) return false
        if (own === null) {
          if (origin.readsRegistry && source.registry === null) {
            throw new Failure(
              'the mirror does not follow the source now. Start it, or add its --source-registry URL here',
            )
          }
          job.say('note', 'The source answers, but the mirror does not follow it. This command copies the rest.')
          const mirror = { ...job, source, settings: origin.settings, bytesPerSecond: Infinity, signal: stop.signal }
          own = { ended: runMirror(mirror).catch(error => stop.abort(error)), afterHeartbeat: heard.number }
          deadline = job.clock.now() + waitMs
        }
      }
      if (job.clock.now() > deadline) throw await explainTimeout(job, reader, own !== null)
    }
  } finally {
    stop.abort()
    await own?.ended
  }
}

/** Connects to the source. Resolves with null if it is gone. Rejects if it may only be that the login is missing. */
async function reachSource(job: PromotionJob, state: MirrorState, isCutOff: boolean): Promise<MirrorSource | null> {
  const source = await job.openSource(state.values.origin!.settings.source)
  const known = sourceIdentityOf(state)
  const answered = new AbortController()
  try {
    // A source that hangs would take the whole timeout, although the mirror has given it up already.
    const answer = findOtherCluster(source.client, known)
    const other = await (isCutOff ? Promise.race([answer, job.clock.pause(SILENCE_MS, answered.signal)]) : answer)
    if (other === undefined) throw new Failure(`no response within ${SILENCE_MS / 1000} s`)
    if (other === null) return source
    job.say('note', `Another cluster (${nameOtherCluster(known, other)}) answers at ${source.client.address}.`)
  } catch (error) {
    if (!(error instanceof Failure)) throw error
    const [reason, loginHint] = error.message.split('. If the listener')
    if (!isCutOff && (!isOutage(error) || loginHint !== undefined)) {
      throw new Failure(
        `the mirror does not run, and the source may still be there: ${reason}. Start the mirror, or give the ` +
          'credentials for the source with --source-config FILE. To promote only what has arrived, add --no-wait',
      )
    }
    job.say('note', `The source does not answer: ${reason}.`)
  } finally {
    answered.abort()
  }
  return null
}

async function explainTimeout({ name, target, clock }: PromotionJob, { state }: StateReader, hasTakenOver: boolean) {
  const writer = await getWriter(target, name)
  const { lagRecords, problems, waitsFor } = describeStatus(name, state, writer, clock.wallTime())
  const isReceiving = waitsFor.some(({ kind }) => kind === 'partition-receiving')
  const sentences = [
    `nothing was promoted, because ${isReceiving ? 'the source still gets records' : 'the mirror has not caught up'} (lag: ${lagRecords}).`,
    ...problems.slice(0, 3).map(textOf),
    ...waitsFor.slice(0, 3).map(({ text }) => text),
    isReceiving ? 'Stop the producers of the source, or raise --wait.' : 'Raise --wait, or see `ottla mirror status`.',
    'To promote only what has arrived, add --no-wait.',
    ...(hasTakenOver ? ['No mirror runs now.'] : []),
  ]
  return new Failure(sentences.join(' '))
}
