import { ErrorCode } from '#protocol/errors.js'
import { SaslHandshake } from '#protocol/messages/sasl-handshake.js'
import { handler } from '../request/handler.js'

/**
 * SaslHandshake 0-1.
 * Behaviour: begins a login with one of the listener's mechanisms, or renews a session that expires. After an unknown
 *            mechanism, the connection is closed. Listeners without SASL respond with ILLEGAL_SASL_STATE.
 * Versions:  1 the messages of the login are SaslAuthenticate requests (before: frames without a header).
 */
export const saslHandshake = handler(
  SaslHandshake,
  (_services: unknown, { mechanism }, { login, apiVersion, clientId }) =>
    login?.handshake(mechanism, apiVersion, clientId) ?? { errorCode: ErrorCode.ILLEGAL_SASL_STATE, mechanisms: [] },
)
