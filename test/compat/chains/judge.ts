/** Ottla's verdict on a chain, in a real handshake, because the verdict of OpenSSL is a part of it. */
import { Duplex } from 'node:stream'
import tls from 'node:tls'
import { buildTlsOptions, verifyError } from '#src/runtime/node/tls.js'
import { PeerVerifier } from '#src/runtime/node/tls-peer.js'
import type { TlsSettings } from '#src/runtime/ports.js'
import { clientTlsSettings } from '#src/security/tls/client-settings.js'
import { HOST } from './draft.js'
import { type Chain, createChain } from './generate.js'

const toPem = (der: Buffer) => `-----BEGIN CERTIFICATE-----\n${der.toString('base64')}\n-----END CERTIFICATE-----\n`

/** Returns a function that resolves with the reason of a refusal, or with null. Its calls share one verifier. */
export function createJudge({ role, trusted }: Chain): (chain: Chain) => Promise<string | null> {
  const own = role === 'client' ? [createChain('server', 2, [])] : []
  const settings: TlsSettings = {
    ...clientTlsSettings(new Map(), () => Buffer.alloc(0)),
    identities: own.map(({ key, sent }) => ({ key: key.pem, chain: toPem(sent[0]!) })),
    trusted: trusted.map(toPem),
    clientAuth: 'required',
  }
  const verifier = new PeerVerifier(settings)
  return async ({ key, sent }) => {
    const peer = { key: key.pem, cert: sent.map(toPem).join(''), ca: [], ciphers: 'DEFAULT:@SECLEVEL=0' }
    const [clientOptions, serverOptions] =
      role === 'client' ? [peer, buildTlsOptions(settings)] : [buildTlsOptions(settings), peer]
    const ends: Duplex[] = [1, 0].map(
      other =>
        new Duplex({
          read: () => {},
          write: (chunk, _, done) => {
            setImmediate(() => ends[other]!.push(chunk))
            done()
          },
        }),
    )
    try {
      const socket = await new Promise<tls.TLSSocket>((resolve, reject) => {
        const secureContext = tls.createSecureContext(serverOptions)
        const server = new tls.TLSSocket(ends[0]!, { isServer: true, secureContext, requestCert: role === 'client' })
        const client = tls.connect({
          ...clientOptions,
          socket: ends[1]!,
          rejectUnauthorized: false,
          checkServerIdentity: () => undefined,
        })
        for (const one of [client, server]) one.on('error', reject).on('_tlsError', reject)
        if (role === 'client') server.once('secure', () => resolve(server))
        else client.once('secureConnect', () => resolve(client))
      })
      if (role === 'client') verifier.verifyClient(socket, verifyError(socket))
      else verifier.verifyServer(socket, HOST)
      return null
    } catch (error) {
      return `${(error as NodeJS.ErrnoException).code ?? (error as Error).name}: ${(error as Error).message}`
    } finally {
      for (const end of ends) end.destroy()
    }
  }
}
