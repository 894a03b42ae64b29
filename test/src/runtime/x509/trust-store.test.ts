import assert from 'node:assert/strict'
import { X509Certificate } from 'node:crypto'
import { test } from 'node:test'
import { type Certificate, CertificateRefusal, readCertificate } from '#src/runtime/x509/certificate.js'
import { childOf, readElement } from '#src/runtime/x509/der.js'
import { coversHost } from '#src/runtime/x509/host-name.js'
import { checkPurposes } from '#src/runtime/x509/purposes.js'
import { TrustStore } from '#src/runtime/x509/trust-store.js'
import { CertificateAuthority } from '#src/security/tls/certificate-authority.js'
import { explained } from '../../../compat/setups/tls/explained.js'
import { SeededRandom, testSeed } from '../../../support/random.js'
import { type RecordedSetup, recordedSetups } from '../../security/tls/recorded-setups.js'
import { damage, expectNoDefect } from '../../security/tls/support.js'

/** The set-ups in which only the peer's chain and name decide. */
const setups = recordedSetups().filter(
  ({ name }) => !/ssl\.|a key in |old key|own cert|without a trust|exchange/.test(name),
)

function chainOf({ peer }: RecordedSetup): Certificate[] {
  const blocks = [...String(peer.cert).matchAll(/CERTIFICATE-----([^-]+)-----END/g)]
  return blocks.map(([, body]) => readCertificate(Buffer.from(body!, 'base64')))
}

const storeOf = ({ options }: RecordedSetup) => new TrustStore([options['ssl.truststore.certificates']!])

/** Null if OpenSSL has the last word. */
function accepts(setup: RecordedSetup): boolean | null {
  const [chain, store] = [chainOf(setup), storeOf(setup)]
  try {
    if (!store.verify(chain, Date.now())) return null
    if (!store.has(chain[0]!)) checkPurposes(chain[0]!, setup.side === 'server' ? 'client' : 'server')
  } catch (error) {
    if (error instanceof CertificateRefusal) return false
    throw error
  }
  return setup.side === 'server' || coversHost(chain[0]!, setup.host)
}

test('chains, purposes and host names are judged as Kafka judges them', () => {
  assert.ok(setups.length > 200)
  for (const setup of setups) {
    const differs = explained.some(({ name }) => name.test(setup.name))
    const needsOpenSsl = / a name that (an intermediate permits|the root forbids)/.test(setup.name)
    const expected = needsOpenSsl ? null : (setup.kafka !== 'fails') !== differs
    assert.equal(accepts(setup), expected, setup.name)
  }
})

test('no signature is verified with a key that only the peer vouches for', t => {
  const setup = setups.find(({ name }) => name === 'client: a mapped policy')!
  const chain = chainOf(setup)
  const other = new TrustStore([CertificateAuthority.create({ now: Date.now(), days: 1 }).certificate])
  const verify = t.mock.method(X509Certificate.prototype, 'verify')
  assert.throws(() => other.verify(chain, Date.now()), /has no issuer/)
  assert.equal(verify.mock.callCount(), 0)
  assert.ok(storeOf(setup).verify(chain, Date.now()))
  assert.ok(verify.mock.callCount() >= chain.length)
})

test('a damaged certificate is refused with a plain error', () => {
  const random = new SeededRandom(testSeed())
  const setup = setups.find(({ name }) => name === 'client: a mapped policy')!
  const [chain, store] = [chainOf(setup), storeOf(setup)]
  for (let i = 0; i < 100; i++) {
    const raw = damage(chain[i % 2]!.raw, random)
    if (raw.equals(chain[i % 2]!.raw)) continue
    let isAccepted = false
    expectNoDefect(random.seed, () => {
      isAccepted = store.verify(chain.with(i % 2, readCertificate(raw)), Date.now())
    })
    // The bytes around the signed part have more than one valid encoding.
    const signedOf = (bytes: Buffer) => childOf(readElement(bytes), 0).encoded
    assert.ok(!isAccepted || signedOf(raw).equals(signedOf(chain[i % 2]!.raw)), `SEED=${random.seed}`)
  }
})
