/** Complete logins with the correct password or token, whose messages have unusual headers and attributes. */
import { OAuthClass } from '#src/security/sasl/classes.js'
import { unsignedToken } from '../../src/security/sasl/oauth/support.js'
import { OAUTH_MODULE, PLAIN_MODULE, SCRAM_MODULE } from '../../src/security/sasl/support.js'
import type { Part } from './part.js'
import { compareListeners, type Login } from './sasl-listener.js'

const OPTIONS = {
  'sasl.enabled.mechanisms': 'PLAIN,SCRAM-SHA-256,OAUTHBEARER',
  'listener.name.a.plain.sasl.jaas.config': `${PLAIN_MODULE} user_alice="secret" user_ü="ä" user_empty="";`,
  'listener.name.a.scram-sha-256.sasl.jaas.config': `${SCRAM_MODULE};`,
  'listener.name.a.oauthbearer.sasl.server.callback.handler.class': OAuthClass.unsecuredValidator,
  'listener.name.a.oauthbearer.sasl.jaas.config': `${OAUTH_MODULE};`,
}
/** SCRAM and OAUTHBEARER begin with the same header (RFC 5801). */
const HEADERS = [
  'n,,',
  'y,,',
  'y,a=alice,',
  'p=tls-unique,,',
  'N,,',
  'F,n,,',
  'n,a=alice,',
  'n,a=bob,',
  'n,a=,',
  'n,alice,',
]

const PLAIN = [
  '\0alice\0secret',
  'alice\0alice\0secret',
  'bob\0alice\0secret',
  '\0alice\0secret\0',
  '\0ü\0ä',
  '\0empty\0',
  'alice\0secret',
]
const SCRAM = [
  ...HEADERS.map(header => `${header}n=alice,r=x`),
  ...['n,,n=a=2Cb=3D,r=x', 'n,a=a=2Cb=3D,n=a=2Cb=3D,r=x', 'n,,n=a=2cb=3d,r=x', 'n,,n=ü,r=x', 'n,,m=x,n=alice,r=x'],
  ...['', ',a=b', ',a=ü', ',tokenauth=false', ',tokenauth=TRUE', ',', ' y'].map(rest => `n,,n=alice,r=x${rest}`),
]

function oauthMessages(): string[] {
  return [
    ...HEADERS.map(header => `${header}^auth=Bearer <alice>^^`),
    ...['n,a=a=3Db,^auth=Bearer <a=b>^^', 'n,a=ü,^auth=Bearer <ü>^^', 'n,,^auth=Bearer <ü>^^'],
    ...[
      'auth=bEARER  <alice>',
      'AUTH=Bearer <alice>',
      'auth=Basic <alice>',
      'auth=Bearer <alice> ',
      'auth=Bearer <alice>=',
    ].map(pair => `n,,^${pair}^^`),
    ...['host=h^port=1', 'logicalCluster=lkc-1^identityPoolId=pool-1', 'a_b=c', 'a=', 'a=ü', 'auth=Bearer <bob>'].map(
      pairs => `n,,^${pairs}^auth=Bearer <alice>^^`,
    ),
    'n,,^auth=Bearer <alice>^',
  ]
}

/** In `text`, ^ stands for the byte 1, and `<user>` for a token of that user. */
function oauthLogin(text: string): Login {
  const exp = Date.now() / 1000 + 3600
  const message = text.replaceAll('^', '\x01').replace(/<(.*?)>/g, (_, sub: string) => unsignedToken({ sub, exp }))
  return { name: `OAUTHBEARER ${text}`, mechanism: 'OAUTHBEARER', message }
}

export const saslMessagesPart: Part = {
  about: 'headers and attributes in the messages of PLAIN, SCRAM and OAUTHBEARER',
  explained: [
    { name: /SCRAM-SHA-256 "n,,n=ü/, ottla: /^accepts "ü"$/, reason: 'SCRAM users may have names outside of ASCII' },
  ],
  run() {
    const login = (mechanism: string, message: string): Login => ({
      name: `${mechanism} ${JSON.stringify(message)}`,
      mechanism,
      message,
    })
    const logins = [
      ...PLAIN.map(message => login('PLAIN', message)),
      ...SCRAM.map(message => login('SCRAM-SHA-256', message)),
      {
        ...login('SCRAM-SHA-256', 'n,,n=alice,r=x'),
        name: 'an extension in the final message',
        finalExtensions: ',a=b',
      },
      ...oauthMessages().map(oauthLogin),
    ]
    return compareListeners([{ name: 'login', options: OPTIONS, scramUsers: ['alice', 'a,b=', 'ü'], logins }])
  },
}
