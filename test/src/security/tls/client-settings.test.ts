import assert from 'node:assert/strict'
import { test } from 'node:test'
import { clientTlsSettings } from '#src/security/tls/client-settings.js'
import { fixture, settingsWith } from './support.js'

const settings = (properties: Record<string, string>) => clientTlsSettings(new Map(Object.entries(properties)), fixture)

test('by default a client trusts the public authorities and checks the host', () => {
  assert.deepEqual(settings({}), settingsWith(null, { trusted: null }))
  assert.equal(settings({ 'ssl.endpoint.identification.algorithm': '' }).checksHost, false)
})

test('protocols and cipher suites limit the versions', () => {
  assert.equal(settings({ 'ssl.enabled.protocols': 'TLSv1.2,TLSv1.1,TLSv1' }).maxVersion, 'TLSv1.2')
  assert.equal(settings({ 'ssl.protocol': 'TLSv1.2' }).maxVersion, 'TLSv1.2')
  assert.equal(settings({ 'ssl.cipher.suites': 'TLS_AES_128_GCM_SHA256' }).minVersion, 'TLSv1.3')
  const names = {
    TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384: 'ECDHE-RSA-AES256-GCM-SHA384',
    TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256: 'ECDHE-ECDSA-CHACHA20-POLY1305',
    TLS_DHE_RSA_WITH_AES_128_CBC_SHA256: 'DHE-RSA-AES128-SHA256',
    TLS_RSA_WITH_AES_128_CBC_SHA: 'AES128-SHA',
  }
  const { cipherSuites, maxVersion } = settings({ 'ssl.cipher.suites': Object.keys(names).join() })
  assert.deepEqual([cipherSuites, maxVersion], [Object.values(names), 'TLSv1.2'])
})

test('refuses values that cannot take effect', () => {
  const values = {
    'ssl.enabled.protocols': 'TLSv1.1',
    'ssl.cipher.suites': 'ALL:eNULL',
    'ssl.provider': 'BCJSSE',
    'ssl.engine.factory.class': 'com.example.Factory',
    'ssl.trustmanager.algorithm': 'Spiffe',
    'ssl.endpoint.identification.algorithm': 'off',
  }
  for (const [name, value] of Object.entries(values)) assert.throws(() => settings({ [name]: value }), new RegExp(name))
})
