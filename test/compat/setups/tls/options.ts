import { LOOPBACK, type TlsSetup } from '../../../src/security/tls/setups.js'
import { AUTHORITY, type Issued, keyStoreOptions, type Pki, rsaKey, trustStoreOptions } from './pki.js'

type Options = Record<string, string>

const PASSWORD = 'secret'
const LEGACY = ['-provider', 'default', '-provider', 'legacy']
const KEY_CIPHERS = [
  'MD5-DES',
  'MD5-RC2-64',
  'SHA1-DES',
  'SHA1-2DES',
  'SHA1-3DES',
  'SHA1-RC2-40',
  'SHA1-RC2-128',
  'SHA1-RC4-40',
  'SHA1-RC4-128',
]

/** Options that are tried on a server and on a client. */
const OPTIONS: readonly Options[] = [
  ...['none', '', 'HTTPS', 'ldaps'].map(value => ({ 'ssl.endpoint.identification.algorithm': value })),
  ...['TLS', 'SSL', 'TLSv1.2', 'TLSv1.1', 'TLSv1', 'TLSv2'].map(value => ({ 'ssl.protocol': value })),
  ...['TLSv1.2,TLSv1.1,TLSv1', 'TLSv1.3', 'TLSv1.1', 'TLSv1.4'].map(value => ({ 'ssl.enabled.protocols': value })),
  { 'ssl.cipher.suites': 'TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256,TLS_EMPTY_RENEGOTIATION_INFO_SCSV' },
  { 'ssl.cipher.suites': 'TLS_AES_128_GCM_SHA256,SSL_RSA_WITH_3DES_EDE_CBC_SHA' },
  { 'ssl.cipher.suites': 'ECDHE-ECDSA-AES128-GCM-SHA256' },
  { 'ssl.keymanager.algorithm': 'PKIX', 'ssl.trustmanager.algorithm': 'SunX509' },
  { 'ssl.secure.random.implementation': 'SHA1PRNG', 'ssl.provider': 'SunJSSE' },
  { 'ssl.key.password': 'not needed' },
  { 'ssl.principal.mapping.rules': 'RULE:^CN=(.*+)$/$1/' },
]

/** Options, and keys in PEM text. These set-ups need no files. */
export function optionSetups(pki: Pki): TlsSetup[] {
  const { root, node, server, client } = basics(pki)
  const own = keyStoreOptions(node.key, [node])
  const encrypted = (...flags: string[]): Options => {
    const key = pki.run(
      'openssl',
      'pkcs8',
      '-topk8',
      ...LEGACY,
      '-in',
      `${node.path}.key`,
      '-passout',
      `pass:${PASSWORD}`,
      ...flags,
    )
    return { ...keyStoreOptions(String(key), [node]), 'ssl.key.password': PASSWORD }
  }
  const sha1 = pki.issue('/CN=node', { issuer: root, flags: ['-sha1'] })
  const foreign = pki.issue('/CN=foreign')
  const asking = (clientAuth: string) => ({ ...own, ...trustStoreOptions([root]), 'ssl.client.auth': clientAuth })
  return [
    ...OPTIONS.flatMap(options => {
      const name = Object.entries(options)
        .map(pair => pair.join('='))
        .join(' ')
      return [server(name, { ...own, ...options }), client(name, { ...trustStoreOptions([root]), ...options })]
    }),
    ...KEY_CIPHERS.map(cipher => server(`a key in PBE-${cipher}`, encrypted('-v1', `PBE-${cipher}`))),
    server('an old key with a wrong password', { ...encrypted('-v1', 'PBE-MD5-DES'), 'ssl.key.password': 'wrong' }),
    server('a key in single DES of PBES2', encrypted('-v2', 'des-cbc')),
    server('an own certificate that has a signature with SHA-1', keyStoreOptions(sha1.key, [sha1])),
    ...['required', 'requested', 'none'].flatMap(clientAuth => [
      server(`no certificate for ssl.client.auth=${clientAuth}`, asking(clientAuth), {}),
      server(`a foreign certificate for ssl.client.auth=${clientAuth}`, asking(clientAuth), peerOf(foreign)),
      server(`a trusted certificate for ssl.client.auth=${clientAuth}`, asking(clientAuth)),
    ]),
    server('client certificates without a trust store', { ...own, 'ssl.client.auth': 'required' }),
    client('a private authority without a trust store', {}),
    ...rsaExchange(pki, root).flatMap(([name, peer]) => [
      client(name, trustStoreOptions([root]), peer),
      client(`${name}, on request`, { ...trustStoreOptions([root]), 'ssl.cipher.suites': RSA_EXCHANGE }, peer),
    ]),
  ]
}

const RSA_EXCHANGE = 'TLS_RSA_WITH_AES_128_GCM_SHA256'

function rsaExchange(pki: Pki, issuer: Issued): [string, TlsSetup['peer']][] {
  const key = rsaKey(2048)
  return ['keyEncipherment', 'digitalSignature'].map(usage => {
    const issued = pki.issue('/CN=node', {
      issuer,
      key,
      extensions: [`keyUsage=${usage}`, `subjectAltName=IP:${LOOPBACK}`],
    })
    return [
      `the key exchange RSA with keyUsage=${usage}`,
      { ...peerOf(issued), maxVersion: 'TLSv1.2', ciphers: 'AES128-GCM-SHA256' },
    ]
  })
}

/** Key stores and trust stores in files. */
export function storeSetups(pki: Pki): TlsSetup[] {
  const { root, node, server, client } = basics(pki)
  const exported = (...flags: string[]) =>
    pki.file(pki.run('openssl', 'pkcs12', '-export', ...LEGACY, '-passout', `pass:${PASSWORD}`, ...flags))
  const pair = ['-in', `${node.path}.crt`, '-inkey', `${node.path}.key`, '-certfile', `${root.path}.crt`]
  const modern = exported(...pair)
  const converted = (type: string) => {
    const path = pki.newPath()
    pki.run(
      'keytool',
      '-importkeystore',
      '-srckeystore',
      modern,
      '-srcstorepass',
      PASSWORD,
      '-destkeystore',
      path,
      '-deststorepass',
      PASSWORD,
      '-deststoretype',
      type,
    )
    return path
  }
  const imported = (type: string) => {
    const path = pki.newPath()
    pki.run(
      'keytool',
      '-importcert',
      '-noprompt',
      '-file',
      `${root.path}.crt`,
      '-keystore',
      path,
      '-storepass',
      PASSWORD,
      '-storetype',
      type,
    )
    return path
  }
  const store = (kind: string, location: string, more: Options = { password: PASSWORD }): Options =>
    Object.fromEntries(
      Object.entries({ location, ...more }).map(([name, value]) => [`ssl.${kind}store.${name}`, value]),
    )
  const [jks, trustJks, trustP12] = [converted('JKS'), imported('JKS'), imported('PKCS12')]
  const trustStores = {
    'a JKS trust store': store('trust', trustJks),
    'a JKS trust store without its password': store('trust', trustJks, {}),
    'a JKS trust store with a wrong password': store('trust', trustJks, { password: 'wrong' }),
    'a PKCS12 trust store': store('trust', trustP12),
    'a PKCS12 trust store without its password': store('trust', trustP12, {}),
    'a trust store of openssl pkcs12 -nokeys': store('trust', exported('-nokeys', '-in', `${root.path}.crt`)),
    'a key store as the trust store': store('trust', modern),
    'a PEM trust store': store('trust', `${root.path}.crt`, { type: 'PEM' }),
    'a PEM trust store with the type JKS': store('trust', `${root.path}.crt`, {}),
    'a missing trust store': store('trust', pki.newPath()),
  }
  return [
    server('a key store of openssl', store('key', modern)),
    ...['PBE-MD5-DES', 'PBE-SHA1-RC2-40', 'PBE-SHA1-RC4-128', 'aes-128-cbc'].map(cipher =>
      server(`a key store in ${cipher}`, store('key', exported(...pair, '-keypbe', cipher, '-certpbe', cipher))),
    ),
    server('a JKS key store', store('key', jks)),
    server('a JKS key store with the type PKCS12', store('key', jks, { password: PASSWORD, type: 'pkcs12' })),
    server('a JKS key store without its password', store('key', jks, {})),
    server('a JCEKS key store', store('key', converted('JCEKS'), { password: PASSWORD, type: 'JCEKS' })),
    server('a PEM key store', store('key', pki.file(node.key + node.certificate), { type: 'PEM' })),
    ...Object.entries(trustStores).flatMap(([name, options]) => [
      client(name, options),
      server(name, { ...store('key', jks), ...options, 'ssl.client.auth': 'required' }),
      server(`${name}, which is not used`, { ...store('key', jks), ...options }),
    ]),
  ]
}

function peerOf({ key, certificate }: Issued): TlsSetup['peer'] {
  return { key, cert: certificate }
}

function basics(pki: Pki) {
  const root = pki.issue('/CN=root', { extensions: [AUTHORITY] })
  const node = pki.issue('/CN=node', { issuer: root, extensions: [`subjectAltName=IP:${LOOPBACK}`] })
  const setupOf =
    (side: TlsSetup['side']) =>
    (name: string, options: Options, peer = peerOf(node)): TlsSetup => ({
      name: `${side}: ${name}`,
      side,
      options,
      host: LOOPBACK,
      peer,
    })
  return { root, node, server: setupOf('server'), client: setupOf('client') }
}
