import assert from 'node:assert/strict'
import { createPrivateKey, X509Certificate } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { KeyStore } from '#src/cli/container/pod/key-store.js'
import { keyStoreOf, type Pod } from '#src/cli/container/pod/settings.js'
import { DAY_MS } from '#src/runtime/x509/validity.js'
import { CertificateAuthority } from '#src/security/tls/certificate-authority.js'
import { readPemCertificates, readPemKey } from '#src/security/tls/pem.js'
import { mount, NOWHERE, temporaryPod } from '../../../../support/pod-files.js'

const now = Date.UTC(2030, 0, 1)
const newAuthority = () => CertificateAuthority.create({ now, days: 3650 })

function certificateOf(pod: Pod): X509Certificate {
  const text = readFileSync(keyStoreOf(pod), 'utf8')
  const certificate = readPemCertificates(text)[0]!
  assert.ok(certificate.checkPrivateKey(readPemKey(text, null)))
  return certificate
}

test('a pod issues a certificate for its addresses, and again after 30 days or with another authority', context => {
  const pod = temporaryPod(context)
  const use = ({ key, certificate }: CertificateAuthority) =>
    mount(pod, { 'tls/tls.key': key, 'tls/tls.crt': certificate })
  const store = new KeyStore(pod, 1, { rack: null, external: { host: '192.0.2.7', port: 9095 } })
  const after = (days: number): X509Certificate => {
    store.refresh(now + days * DAY_MS)
    return certificateOf(pod)
  }
  use(newAuthority())
  const first = after(0)
  assert.equal(
    first.subjectAltName,
    'DNS:shop-1.shop-headless.default.svc.cluster.local, DNS:shop, IP Address:192.0.2.7',
  )
  assert.equal(after(29).serialNumber, first.serialNumber)
  assert.equal(Date.parse(after(30).validTo), now + 120 * DAY_MS)
  const next = newAuthority()
  use(next)
  assert.ok(after(31).verify(new X509Certificate(next.certificate).publicKey))
})

test('an existing certificate is taken as it is, also with a key in SEC 1, and follows its Secret', context => {
  const pod = temporaryPod(context, { hasAuthority: false })
  const store = new KeyStore(pod, 0, NOWHERE)
  assert.throws(() => store.refresh(now), /no value for the key tls\.key/)
  for (const name of ['first', 'renewed']) {
    const { key, chain } = newAuthority().issue({ name, hosts: ['shop'], now, days: 1 })
    const sec1 = createPrivateKey(key).export({ type: 'sec1', format: 'pem' }) as string
    mount(pod, { 'tls/tls.key': sec1.trimEnd(), 'tls/tls.crt': chain })
    store.refresh(now)
    assert.equal(certificateOf(pod).subject, `CN=${name}`)
  }
})
