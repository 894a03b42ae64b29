/** Stands in for the IAM listener of Amazon MSK: it checks logins, and passes all other requests to a broker. */
import { createHash, createHmac } from 'node:crypto'
import { connect, type Socket } from 'node:net'
import { responseCodec } from '#protocol/codec.js'
import { ErrorCode } from '#protocol/errors.js'
import { SaslAuthenticate } from '#protocol/messages/sasl-authenticate.js'
import { SaslHandshake } from '#protocol/messages/sasl-handshake.js'
import type { Api } from '#protocol/schema.js'
import { Writer } from '#protocol/writer.js'

export const SECRET = 'fake/secret'

const sha256 = (text: string) => createHash('sha256').update(text).digest('hex')

/** Signature version 4, written without the signer of the product. `lines`: the canonical request without its body. */
export function signatureOf(scope: string, date: string, lines: readonly string[], body = ''): string {
  const text = ['AWS4-HMAC-SHA256', date, scope, sha256([...lines, sha256(body)].join('\n'))].join('\n')
  const sign = (key: Buffer, part: string) => createHmac('sha256', key).update(part).digest()
  return [...scope.split('/'), text].reduce(sign, Buffer.from(`AWS4${SECRET}`)).toString('hex')
}

/** The key, region and time of the token in a message. Null if its signature is wrong. */
export function checkLogin(message: Buffer) {
  const token = /auth=Bearer ([\w-]+)/.exec(message.toString())![1]!
  const { host, searchParams: query } = new URL(Buffer.from(token, 'base64url').toString())
  const [signature, date] = [query.get('X-Amz-Signature'), query.get('X-Amz-Date')!]
  const [key, day, region] = query.get('X-Amz-Credential')!.split('/')
  for (const name of ['X-Amz-Signature', 'User-Agent']) query.delete(name)
  const lines = ['GET', '/', String(query), `host:${host}`, '', 'host']
  const isValid = signature === signatureOf(`${day}/${region}/kafka-cluster/aws4_request`, date, lines)
  return isValid ? { key, region, date } : null
}

/** Sessions last a millisecond, so clients authenticate again before most requests. */
export function serveIam(client: Socket, brokerPort: number, onLogin: (isRepeated: boolean) => void): void {
  const broker = connect(brokerPort, '127.0.0.1')
  for (const socket of [client, broker]) {
    socket.setNoDelay().on('error', () => {})
    socket.on('close', () => (socket === client ? broker : client).destroy())
  }
  broker.pipe(client)
  let isLoggedIn = false
  const onFrame = (frame: Buffer) => {
    const respond = (api: Api, response: object) => {
      const writer = new Writer()
      responseCodec(api, 1).write(writer, response as never)
      const bytes = Buffer.concat([frame.subarray(4, 12), writer.toBuffer()])
      bytes.writeInt32BE(bytes.length - 4)
      client.write(bytes)
    }
    const key = frame.readInt16BE(4)
    if (key === SaslHandshake.key) {
      const errorCode = frame.includes('OAUTHBEARER') ? 0 : ErrorCode.UNSUPPORTED_SASL_MECHANISM
      return respond(SaslHandshake, { errorCode, mechanisms: ['OAUTHBEARER', 'AWS_MSK_IAM'] })
    }
    if (key !== SaslAuthenticate.key) return isLoggedIn ? broker.write(frame) : client.destroy()
    onLogin(isLoggedIn)
    isLoggedIn = checkLogin(frame)?.region === 'eu-west-1'
    const [errorCode, errorMessage] = isLoggedIn ? [0, null] : [ErrorCode.SASL_AUTHENTICATION_FAILED, 'Access denied']
    return respond(SaslAuthenticate, { errorCode, errorMessage, authBytes: Buffer.alloc(0), sessionLifetimeMs: 1 })
  }
  let received = Buffer.alloc(0)
  client.on('data', (bytes: Buffer) => {
    received = Buffer.concat([received, bytes])
    while (received.length >= 4 && received.length >= 4 + received.readInt32BE()) {
      const size = 4 + received.readInt32BE()
      onFrame(received.subarray(0, size))
      received = received.subarray(size)
    }
  })
}
