import type { Millis } from '../runtime/ports.js'
import type { Command } from './command.js'

/**
 * Backdates the session of the previous quorum leader's broker to `since`, the time of its last contact, unless it has
 * sent a heartbeat to this controller. Otherwise a new controller would give it a full session, and a frozen leader
 * would be fenced later than any other broker.
 */
export function brokerSilentSince(brokerId: number, since: Millis): Command<void> {
  return ({ sessions }) => {
    const session = sessions.get(brokerId)
    const hasCome = session === undefined || session.metadataOffset >= 0
    if (!hasCome && session.lastContact !== Number.POSITIVE_INFINITY) {
      session.lastContact = Math.min(session.lastContact, since)
    }
    return { records: [], response: undefined }
  }
}
