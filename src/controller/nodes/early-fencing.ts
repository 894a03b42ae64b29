import type { Millis } from '../../runtime/ports.js'
import type { Command } from '../command.js'
import { fenceBroker } from './broker-changes.js'

/**
 * Fences a broker before its session expires, because its listener refuses connections and its process seems dead. Also
 * ends the session, so that a restarted broker can register at once. If the broker is alive after all, its next
 * heartbeat unfences it.
 *
 * Does nothing and responds with false if the broker has re-registered since `brokerEpoch`, was in contact after
 * `silentSince`, or runs in this process. `silentSince` is a time on this node's clock and defaults to now.
 */
export function brokerLooksDead(brokerId: number, brokerEpoch: number, silentSince?: Millis): Command<boolean> {
  return context => {
    const { image, sessions, now } = context
    const broker = image.cluster.broker(brokerId)
    const session = sessions.get(brokerId)
    const isIt = broker?.epoch === brokerEpoch && session?.epoch === brokerEpoch
    if (!isIt || session.lastContact > (silentSince ?? now)) return { records: [], response: false }
    sessions.expire(brokerId)
    return { records: broker.fenced ? [] : fenceBroker(context, brokerId, brokerEpoch), response: true }
  }
}

/**
 * Backdates the last contact of the broker that runs on the previous quorum leader, unless it has sent a heartbeat to
 * this controller. A new controller gives every broker a full session. If the old leader froze, its broker would thus
 * be fenced only after the election plus a whole session timeout.
 *
 * At most a third of the session is used up. If the election took longer, the other voters had a fault too, and the
 * old leader may be as well as they are.
 */
export function brokerSilentSince(brokerId: number, since: Millis): Command<void> {
  return ({ sessions, config, now }) => {
    const earliest = now - config.get('broker.session.timeout.ms') / 3
    const session = sessions.get(brokerId)
    const hasCome = session === undefined || session.metadataOffset >= 0
    if (!hasCome && session.lastContact !== Number.POSITIVE_INFINITY) {
      session.lastContact = Math.min(session.lastContact, Math.max(since, earliest))
    }
    return { records: [], response: undefined }
  }
}
