import { ANY_LIST, boolean, className, list, oneOf, password, string } from '../option.js'

export const sslOptions = {
  'ssl.client.auth': string(
    'none',
    'Whether client certificates (mTLS, mutual TLS) are required, requested or ignored.',
    {
      rule: oneOf(['required', 'requested', 'none']),
      mode: 'per-broker',
    },
  ),
  'ssl.principal.mapping.rules': string('DEFAULT', 'Rules that shorten the distinguished name of a certificate.'),
  'ssl.allow.dn.changes': boolean(false, 'Whether a replaced certificate may change its distinguished name.'),
  'ssl.allow.san.changes': boolean(false, 'Whether a replaced certificate may drop alternative names.'),
  'ssl.protocol': string('TLSv1.3', 'TLS version for new contexts.', { mode: 'per-broker' }),
  'ssl.provider': string(null, 'Security provider for TLS.', {
    mode: 'per-broker',
    effective: 'partly',
    note: 'SunJSSE, for which OpenSSL stands in; a TLS listener rejects other providers',
  }),
  'ssl.enabled.protocols': list('TLSv1.2,TLSv1.3', 'TLS versions that are accepted.', {
    rule: ANY_LIST,
    mode: 'per-broker',
  }),
  'ssl.keystore.type': string('JKS', 'File format of the key store.', { mode: 'per-broker' }),
  'ssl.keystore.location': string(null, "File with the broker's key and certificate.", { mode: 'per-broker' }),
  'ssl.keystore.password': password('Password of the key store.', { mode: 'per-broker' }),
  'ssl.key.password': password('Password of the private key.', { mode: 'per-broker' }),
  'ssl.keystore.key': password('Private key as PEM text.', { mode: 'per-broker' }),
  'ssl.keystore.certificate.chain': password('Certificate chain as PEM text.', { mode: 'per-broker' }),
  'ssl.truststore.type': string('JKS', 'File format of the trust store.', { mode: 'per-broker' }),
  'ssl.truststore.location': string(null, 'File with the trusted certificates.', { mode: 'per-broker' }),
  'ssl.truststore.password': password('Password of the trust store.', { mode: 'per-broker' }),
  'ssl.truststore.certificates': password('Trusted certificates as PEM text.', { mode: 'per-broker' }),
  'ssl.keymanager.algorithm': string('SunX509', 'Algorithm of the key manager.', {
    mode: 'per-broker',
    effective: 'partly',
    note: 'the algorithms of Java; a TLS listener rejects others',
  }),
  'ssl.trustmanager.algorithm': string('PKIX', 'Algorithm of the trust manager.', {
    mode: 'per-broker',
    effective: 'partly',
    note: 'the algorithms of Java, which all mean PKIX here; a TLS listener rejects others',
  }),
  'ssl.endpoint.identification.algorithm': string(
    'https',
    'How the host name of a peer is checked against its certificate; empty skips the check.',
    { mode: 'per-broker' },
  ),
  'ssl.secure.random.implementation': string(null, 'Random number generator for TLS.', {
    mode: 'per-broker',
    effective: false,
  }),
  'ssl.cipher.suites': list('', 'Cipher suites that are accepted; empty allows every one.', {
    rule: ANY_LIST,
    mode: 'per-broker',
  }),
  'ssl.engine.factory.class': className(null, 'Class that creates TLS engines.', {
    mode: 'per-broker',
    effective: 'partly',
    note: 'the default class; a TLS listener rejects others',
  }),
}
