import { ApiError, ErrorCode } from '#protocol/errors.js'
import { SaslAuthenticate } from '#protocol/messages/sasl-authenticate.js'
import { handler } from '../request/handler.js'

/**
 * SaslAuthenticate 0-2.
 * Behaviour: carries one message of a login. A failure is reported after `connection.failed.authentication.delay.ms`,
 *            and then the connection is closed.
 * Versions:  1 the lifetime of the session (KIP-368), 2 flexible.
 */
export const saslAuthenticate = handler(SaslAuthenticate, (_services: unknown, { authBytes }, { login }) => {
  if (login?.isExchanging === true) return login.authenticate(Buffer.from(authBytes))
  throw new ApiError(ErrorCode.ILLEGAL_SASL_STATE, 'SaslAuthenticate request received after successful authentication')
})
