import { unsignedToken } from '../../../src/security/sasl/oauth/support.js'
import { ask, type Step } from '../step.js'

const handshake = (mechanism: string, version = 1): Step =>
  ask('SaslHandshake', version, { mechanism }, { sort: ['mechanisms'] })
const send = (text: string, more: Step = {}, version = 2): Step =>
  ask('SaslAuthenticate', version, { authBytes: Buffer.from(text).toString('base64') }, more)
/** A message after SaslHandshake 0. */
const bare = (text: string): Step => ({
  raw: text.length.toString(16).padStart(8, '0') + Buffer.from(text).toString('hex'),
})

/** Shows whether the connection is open and logged in. */
const probe = ask('DescribeDelegationToken', 3, { owners: [] })
const versions = ask('ApiVersions', 0, {}, { ignore: ['apiKeys'] })
const ALICE = '\0alice\0alice-secret'
const plain = handshake('PLAIN')
const oauth = handshake('OAUTHBEARER')
const YEAR_2100 = 4_102_444_800

function token(claims: object = {}, header = 'n,,', extensions = ''): Step {
  const text = unsignedToken({ sub: 'alice', exp: YEAR_2100, ...claims })
  return send(`${header}\x01auth=Bearer ${text}\x01${extensions}\x01`, { ignore: ['sessionLifetimeMs'] })
}

/** Each conversation has a connection of its own, and ends with `probe`. */
const CONVERSATIONS: Readonly<Record<string, readonly (readonly Step[])[]>> = {
  'no login': [[], [versions], [versions, versions], [send(ALICE)], [bare(ALICE)]],
  'an unfinished login': [[plain], [plain, plain], [plain, versions]],
  'an unknown mechanism': ['GSSAPI', 'plain', ''].flatMap(name => [[handshake(name, 0)], [handshake(name)]]),
  'a PLAIN login': [0, 1, 2].map(version => [versions, plain, send(ALICE, {}, version)]),
  'a PLAIN message': [
    '',
    '\0alice',
    '\0\0x',
    '\0alice\0',
    '\0alice\0x',
    '\0who\0x',
    `${ALICE}\0`,
    `bob${ALICE}`,
    `alice${ALICE}`,
  ].map(text => [plain, send(text)]),
  'a login without headers': [ALICE, '\0alice\0x'].map(text => [handshake('PLAIN', 0), bare(text)]),
  'a second login in an endless session': [plain, send(ALICE)].map(step => [plain, send(ALICE), step]),
  'a malformed SCRAM message': ['', 'n,,n=ann', 'y,,n=ann,r=x', 'p=tls-unique,,n=ann,r=x', 'n,,n=a=b,r=x'].map(text => [
    handshake('SCRAM-SHA-512'),
    send(text),
  ]),
  'an OAuth message': [
    ...['n,,', 'n,a=alice,', 'n,a=bob,', 'y,,'].map(header => token({}, header)),
    ...['trace=1\x01', 'no_name=1\x01'].map(extension => token({}, 'n,,', extension)),
    ...['\x01', 'n,,\x01\x01', 'n,,\x01auth=Bearer\x01\x01'].map(text => send(text)),
  ].map(step => [oauth, step]),
  'an invalid token': [
    { exp: 1 },
    { exp: undefined },
    { exp: 'x' },
    { sub: '' },
    { sub: 1 },
    { iat: YEAR_2100 - 1 },
  ].map(claims => [oauth, token(claims), send('\x01')]),
  'a renewal': [
    [oauth, token()],
    [oauth, token({ sub: 'bob' })],
    [oauth, token({ exp: 1 }), send('\x01')],
    [oauth, send('malformed')],
    [oauth],
    [token()],
  ].map(steps => [oauth, token(), ...steps]),
  'a renewal with another mechanism': [
    [oauth, token(), plain, send(ALICE)],
    [oauth, token(), handshake('GSSAPI')],
  ],
}

export function loginSteps(): Step[] {
  return Object.entries(CONVERSATIONS).flatMap(([about, conversations]) =>
    conversations.flatMap((steps, index) => {
      const on = `${about} ${index}`
      return [...steps, probe, { close: on }].map(step => ({ ...step, about, on, user: '' }))
    }),
  )
}
