import assert from 'node:assert/strict'
import { createPrivateKey, X509Certificate } from 'node:crypto'
import { test } from 'node:test'
import { isIssuedBy, readCertificate } from '#src/runtime/x509/certificate.js'
import { readElement } from '#src/runtime/x509/der.js'
import { coversHost } from '#src/runtime/x509/host-name.js'
import { DAY_MS, decodeTime, encodeTime } from '#src/runtime/x509/validity.js'
import { CertificateAuthority } from '#src/security/tls/certificate-authority.js'
import { authority, fixture, LIFETIME, otherAuthority } from './support.js'

const fromFixture = (name: string) =>
  CertificateAuthority.fromPem(`${fixture(`${name}.crt`)}`, `${fixture(`${name}.key`)}`)

test('new and reloaded authorities issue certificates for names and addresses', () => {
  const hosts = ['kafka-1', '10.0.0.255', '::1', 'fd00:1::', '1:2:3:4:5:6:7:8', '::ffff:1.2.3.4']
  for (const issuer of [
    authority,
    CertificateAuthority.fromPem(authority.certificate, authority.key),
    fromFixture('root'),
  ]) {
    const issued = issuer.issue({ ...LIFETIME, name: 'node', hosts: [...hosts, '*.example.com'] })
    const certificate = new X509Certificate(issued.certificate)
    assert.ok(isIssuedBy(certificate, new X509Certificate(issuer.certificate)))
    assert.ok(certificate.checkPrivateKey(createPrivateKey(issued.key)))
    assert.equal(certificate.ca, false)
    for (const host of [...hosts, 'a.example.com']) assert.ok(coversHost(readCertificate(certificate.raw), host), host)
    assert.equal(coversHost(readCertificate(certificate.raw), 'kafka-2'), false)
  }
})

test('a certificate ends no later than its authority', () => {
  const { certificate } = authority.issue({ ...LIFETIME, name: 'a', days: 9999 })
  assert.equal(new X509Certificate(certificate).validTo, new X509Certificate(authority.certificate).validTo)
  assert.throws(() => authority.issue({ name: 'a', now: LIFETIME.now + 9999 * DAY_MS, days: 1 }), /has expired/)
})

test('refuses invalid hosts and authorities', () => {
  for (const host of ['', 'a b', 'kafka:9092', '1.2.3.256']) {
    assert.throws(() => authority.issue({ ...LIFETIME, name: 'a', hosts: [host] }), /not a host name/)
  }
  assert.throws(() => CertificateAuthority.fromPem(authority.certificate, otherAuthority.key), /does not match/)
  assert.throws(() => fromFixture('node'), /not that of a certificate authority/)
})

test('times agree with the calendar of JavaScript', () => {
  for (let time = 0; time < Date.UTC(2130, 0); time += DAY_MS - 7000) {
    const element = readElement(encodeTime(time))
    const text = new Date(time).toISOString().replace(/[-T:]|\.000/g, '')
    assert.equal(String(element.content), text < '2050' ? text.slice(2) : text)
    assert.equal(decodeTime(element), time)
  }
})
