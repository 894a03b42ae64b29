/** JAAS files and options, the classes in SASL options, and the variables that hold system properties. */
import { mkdirSync, writeFileSync } from 'node:fs'
import { join, relative } from 'node:path'
import { pathToFileURL } from 'node:url'
import { systemPropertiesOf } from '#src/config/system-properties.js'
import { runOrThrow } from '../../harness/process.js'
import { damaged, OAUTH_MODULE, type Options, PLAIN_MODULE, SCRAM_MODULE } from '../../src/security/sasl/support.js'
import { SeededRandom } from '../../support/random.js'
import type { Outcome, Part } from './part.js'
import { compareListeners, DOES_NOT_START, type Setup } from './sasl-listener.js'

const FILE = 'java.security.auth.login.config'
const INLINE = 'listener.name.a.plain.sasl.jaas.config'
const PLAIN = { 'sasl.enabled.mechanisms': 'PLAIN' }
const PROPERTIES = { secret: 'from-property', empty: '', nested: `\${secret}`, dollar: '$&$1' }
const DAMAGED_FILES = 600

const server = (options: string): string => `KafkaServer {\n  ${PLAIN_MODULE}\n  ${options};\n};\n`
const ALICE = server('user_alice="alice-secret"')
const KERBEROS = `com.sun.security.auth.module.Krb5LoginModule required
  useKeyTab=true storeKey=true keyTab="\${user.home}\${/}kafka.keytab" principal="kafka/host@EXAMPLE.COM";`

/** This file has the shape of the examples for Confluent Platform, with the sections of other programs. */
const SHARED_FILE = `// Broker
KafkaServer {
   ${PLAIN_MODULE}
   username="admin"
   password="admin-secret"
   user_admin="admin-secret" /* the tools use it too */
   user_connect="con\\"nect\\\\"
   user_schemaregistry="\${secret}";
};

KafkaClient {
   ${SCRAM_MODULE} username="client" password="client-secret";
};
Client {
   org.apache.zookeeper.server.auth.DigestLoginModule required username="kafka" password="kafka-secret";
};
SchemaRegistry-Props {
  org.eclipse.jetty.jaas.spi.PropertyFileLoginModule required file="/etc/password.properties" debug="false";
};
`

/** The options of a login module. Each is tried in a file and in sasl.jaas.config. */
const MODULE_OPTIONS: Options = {
  'words without quotes': 'username=admin password=a-b_c$d.e1 user_admin=pässwörd€',
  'names in quotes': '"user_a@example.com"="x" "user_a b"="y"',
  'a name with @ and no quotes': 'user_a@example.com="x"',
  'an option twice': 'user_a="first" user_a="second"',
  'an empty password': 'user_a=""',
  escapes: String.raw`user_a="\t\n\a\v\q\\\"\'" user_b="\101\7\477\08\u0041" user_c="C:\kafka\new"`,
  'signs in quotes': `user_a="a;b}c{d//e/*f*/g=h#i'j"`,
  'an escaped line break': 'user_a="one\\\ntwo"',
  'a missing quote at the end of a line': 'user_a="x\n user_b="y\r\n',
  'a missing quote before a semicolon': 'user_a="x',
  'a slash in a word': 'user_a=ab/cd user_b=hidden\n user_c=x',
  'one slash as a comment': '/ user_old="x"\n user_a="y"',
  'comments between words': 'user_a /* 1 */ = // 2\n /**/ "x" /*/ user_b="y" \n*/',
  'a comment with #': '# old\n user_a="x"',
  'commas between options': 'user_a="x", user_b="y"',
  'no spaces': 'user_a="x"user_b="y"',
  'a missing value': 'user_a=',
  'a property': `user_a="\${secret}" user_b="a\${/}b\${empty}" user_c="\${nested}\${dollar}"`,
  'predefined properties': `user_a="\${user.home} \${user.name} \${user.dir} \${java.io.tmpdir}\${file.separator}\${path.separator}"`,
  'a property that is not set': `user_a="\${unset}"`,
  'a property without a name': `user_a="a\${}"`,
  'an empty property': `user_a="\${empty}"`,
  'text that is no property': `user_a="$secret" user_b="\${secret" user_c="\${{secret}}\${secret}" user_d="\${{a\${secret}"`,
  'lenient: single quotes': `user_a='x y'`,
  'lenient: a number without quotes': 'user_a=1234',
  'lenient: a star without quotes': 'user_a=a*b',
}

const FILES: Readonly<Record<string, string | Buffer>> = {
  'a file for several programs': SHARED_FILE,
  'CRLF and tabs': SHARED_FILE.replaceAll('\n', '\r\n').replaceAll('   ', '\t'),
  'CR alone': SHARED_FILE.replaceAll('\n', '\r'),
  'one line': `KafkaServer{${PLAIN_MODULE} user_a="x";};`,
  'a section for the listener': `${ALICE}a.${server('user_bob="x"')}b.${server('user_carol="x"')}`,
  'a section for the listener in capitals': `${ALICE}A.${server('user_bob="x"')}`,
  'an empty section for the listener': `a.KafkaServer { };${ALICE}`,
  'a name in quotes and a flag in capitals': ALICE.replace('KafkaServer', '"KafkaServer"').replace(
    'required',
    'OPTIONAL',
  ),
  'Kerberos with user.home in an unused section': `Client { ${KERBEROS} };\n${ALICE}`,
  'two modules for PLAIN': server(`user_a="1"; ${PLAIN_MODULE} user_a="2" user_b="3"`),
  'users in the module of SCRAM': server(`user_a="1"; ${SCRAM_MODULE} user_b="2"`),
  'the own login in the module of SCRAM': server(`user_a="1"; ${SCRAM_MODULE} username="a" password="1"`),
  'an own login in each module': `KafkaServer { ${SCRAM_MODULE} username=a password=a; ${PLAIN_MODULE} username=b password=b; };`,
  'a module of another product': 'KafkaServer { io.example.LdapLoginModule required; };',
  'only other sections': ALICE.replace('KafkaServer', 'KafkaClient'),
  'the used section twice': ALICE + ALICE,
  'no semicolon after a module': ALICE.replace('";', '"'),
  'no semicolon after a section': ALICE.replace('};', '}'),
  'a comment with # at the start': `# users\n${ALICE}`,
  'a comment without its end': `${ALICE}/* old`,
  'an empty file': '',
  'a comment in Latin-1': Buffer.concat([Buffer.from('// für\n', 'latin1'), Buffer.from(server('user_a="pä€"'))]),
  'unused: a property that is not set': `Client { a.B required x="\${unset}"; };\n${ALICE}`,
  'unused: a wrong flag': `Client { a.B needed; };\n${ALICE}`,
  'unused: a section twice': `Client { }; Client { };\n${ALICE}`,
  'lenient: a byte-order mark': `\ufeff${ALICE}`,
  'UTF-16': Buffer.from(`\ufeff${ALICE}`, 'utf16le'),
  'a password in Latin-1': Buffer.from(server('user_a="pä"'), 'latin1'),
}

const INLINE_ALICE = { ...PLAIN, [INLINE]: `${PLAIN_MODULE} user_alice="x";` }
const KERBEROS_LOGIN = 'org.apache.kafka.common.security.kerberos.KerberosLogin'
const STRIMZI = 'io.strimzi.kafka.oauth'

/** Options that are added to a working listener with PLAIN. */
const OPTIONS: Readonly<Record<string, Options>> = {
  'a JAAS option without the mechanism': { 'listener.name.a.sasl.jaas.config': 'nonsense' },
  'a JAAS option of a mechanism that is not enabled': { 'listener.name.a.gssapi.sasl.jaas.config': KERBEROS },
  'a JAAS option of another listener': { 'listener.name.b.plain.sasl.jaas.config': 'nonsense' },
  'two modules in the option': { [INLINE]: `${PLAIN_MODULE}; ${OAUTH_MODULE};` },
  'an empty JAAS option': { [INLINE]: '' },
  'options of Kerberos': { 'sasl.kerberos.service.name': 'kafka', 'sasl.login.class': KERBEROS_LOGIN },
  'options of OAuth': { 'sasl.oauthbearer.jwks.endpoint.url': 'no URL', 'sasl.oauthbearer.assertion.file': '/none' },
  'a misspelled class': { 'sasl.login.class': KERBEROS_LOGIN.replace('kerberos.', '') },
  "Strimzi's handler on another listener": {
    'listener.name.b.oauthbearer.sasl.server.callback.handler.class': `${STRIMZI}.server.JaasServerOauthValidatorCallbackHandler`,
  },
  "Strimzi's handler for PLAIN": {
    'listener.name.a.plain.sasl.server.callback.handler.class': `${STRIMZI}.server.plain.JaasServerOauthOverPlainValidatorCallbackHandler`,
  },
  "unused class: Strimzi's login handler": {
    'sasl.login.callback.handler.class': `${STRIMZI}.client.JaasClientOauthLoginCallbackHandler`,
  },
}

export const jaasPart: Part = {
  about: 'JAAS files and options, and the variables that name them',
  explained: [
    {
      name: /^options: .* (of|on) another listener$/,
      ottla: /^does not start$/,
      reason: 'Ottla refuses a security config for a listener that no node has',
    },
    { name: /: unused: /, ottla: /^starts .*"alice"/, reason: 'Ottla skips the content of unused sections' },
    { name: /: unused class: /, ottla: /^starts .*"alice"/, reason: 'Ottla ignores a class that no login needs' },
    {
      name: /: lenient: /,
      ottla: /\["alice","alice-secret"\]|\["a","(x y|1234|a\*b)"\]/,
      reason: 'Ottla reads a byte-order mark and some values without double quotes as they were meant',
    },
    {
      name: /: a password in Latin-1/,
      ottla: /^does not start$/,
      reason: 'Ottla refuses a password that is not UTF-8; Kafka replaces its bytes by U+FFFD',
    },
    {
      name: /an own login in each module/,
      ottla: /logs in as \["b","b"\]/,
      reason: 'Ottla prefers the username in the module of the mechanism; Kafka picks one by hash order',
    },
    {
      name: /^variables: quotes around a value in KAFKA_OPTS/,
      ottla: /^x$/,
      reason: 'Ottla removes quotes around a whole value in the variables of scripts',
    },
  ],
  async run(folder) {
    const outcomes = await compareListeners([
      ...writtenSetups(folder),
      ...locationSetups(folder),
      ...damagedSetups(folder),
    ])
    // Ottla accepts more than Java, as the lenient cases show. A damaged file must mean the same if Kafka accepts it.
    const comparable = outcomes.filter(({ name, kafka }) => !name.startsWith('damaged') || kafka !== DOES_NOT_START)
    return [...comparable, ...(await compareVariables())]
  },
}

function fileSetup(folder: string, name: string, content: string | Buffer): Setup {
  const path = join(folder, `${Buffer.from(name).toString('base64url')}.conf`)
  writeFileSync(path, content)
  return { name, options: PLAIN, properties: { ...PROPERTIES, [FILE]: path } }
}

function writtenSetups(folder: string): Setup[] {
  const limited = (property: string, value: string): Setup => ({
    name: `${property}=${value}`,
    options: INLINE_ALICE,
    properties: { [`org.apache.kafka.${property}.login.modules`]: value },
  })
  const modules = ['a.B', `a.B, ${PLAIN_MODULE.split(' ')[0]}`]
  return [
    ...Object.entries(FILES).map(([name, content]) => fileSetup(folder, `file: ${name}`, content)),
    ...Object.entries(MODULE_OPTIONS).flatMap(([name, text]) => [
      fileSetup(folder, `module in a file: ${name}`, server(text)),
      {
        name: `module in an option: ${name}`,
        options: { ...PLAIN, [INLINE]: `${PLAIN_MODULE} ${text};` },
        properties: PROPERTIES,
      },
    ]),
    ...Object.entries(OPTIONS).map(([name, options]) => ({
      name: `options: ${name}`,
      options: { ...INLINE_ALICE, ...options },
    })),
    ...modules.flatMap(value => [limited('allowed', value), limited('disallowed', value)]),
    { name: 'an option and a missing file', options: INLINE_ALICE, properties: { [FILE]: join(folder, 'none') } },
  ]
}

function locationSetups(folder: string): Setup[] {
  const home = join(folder, 'my home')
  const path = join(home, '.java.login.config')
  const percent = join(folder, '100%.conf')
  mkdirSync(home)
  for (const file of [path, percent]) writeFileSync(file, ALICE)
  const locations: Readonly<Record<string, Options>> = {
    'a relative path': { [FILE]: relative('.', path) },
    'a second equals sign': { [FILE]: `=${path}` },
    'a property in the path': { [FILE]: `\${dir}\${/}.java.login.config`, dir: home },
    'an unset property in the path': { [FILE]: `\${dir}/.java.login.config` },
    'a URL': { [FILE]: pathToFileURL(path).href },
    'a URL with a space': { [FILE]: `file:${path}` },
    'a URL with localhost': { [FILE]: `file://localhost${path}` },
    'a URL with a percent sign': { [FILE]: `file:${percent}` },
    'a relative URL': { [FILE]: `file:${relative('.', path)}` },
    'a missing file': { [FILE]: join(folder, 'none'), 'user.home': home },
    'a directory': { [FILE]: folder },
    'an empty name': { [FILE]: '' },
    'the home directory': { 'user.home': home },
    'no file': { 'user.home': folder },
  }
  return Object.entries(locations).map(([name, properties]) => ({
    name: `location: ${name}`,
    options: PLAIN,
    properties,
  }))
}

function damagedSetups(folder: string): Setup[] {
  const random = new SeededRandom(1)
  return Array.from({ length: DAMAGED_FILES }, (_, index) => {
    // The text is valid UTF-8, because other cases cover other encodings.
    const text = damaged(random, Buffer.from(SHARED_FILE)).toString()
    return fileSetup(folder, `damaged file ${index}`, text)
  })
}

/** Each environment sets the property `probe`. */
const ENVIRONMENTS: Readonly<Record<string, Options>> = {
  'quotes in JAVA_TOOL_OPTIONS': { JAVA_TOOL_OPTIONS: `-Xss1m\t-Dprobe=a"b c"'d"e'\\f` },
  'quotes in JDK_JAVA_OPTIONS': { JDK_JAVA_OPTIONS: `"-Dprobe=a b"=c\n-Dother` },
  'quotes inside of a value in KAFKA_OPTS': { KAFKA_OPTS: `-Dprobe=it's"x" -Dother=it's` },
  'quotes around a value in KAFKA_OPTS': { KAFKA_OPTS: '-Dprobe="x"' },
  'JDK_JAVA_OPTIONS and JAVA_TOOL_OPTIONS': { JDK_JAVA_OPTIONS: '-Dprobe=1', JAVA_TOOL_OPTIONS: '-Dprobe=2' },
  'KAFKA_OPTS and JDK_JAVA_OPTIONS': { KAFKA_OPTS: '-Dprobe=0 -Dprobe=1', JDK_JAVA_OPTIONS: '-Dprobe=2' },
  '_JAVA_OPTIONS and KAFKA_OPTS': { _JAVA_OPTIONS: `-Dprobe='1 1'`, KAFKA_OPTS: '-Dprobe=2' },
}

/** Asks Java for its properties. Like Kafka's scripts, the shell passes `KAFKA_OPTS` on without quotes. */
async function compareVariables(): Promise<Outcome[]> {
  const probe = async (env: Options): Promise<string> => {
    const { stderr } = await runOrThrow('bash', ['-c', 'exec java $KAFKA_OPTS -XshowSettings:properties -version'], {
      env,
    })
    return /^ +probe = (.*)$/m.exec(stderr)?.[1] ?? 'not set'
  }
  const outcomes: Outcome[] = []
  for (const [name, env] of Object.entries(ENVIRONMENTS)) {
    const ottla = systemPropertiesOf(env).get('probe') ?? 'not set'
    outcomes.push({ name: `variables: ${name}`, kafka: await probe(env), ottla })
  }
  return outcomes
}
