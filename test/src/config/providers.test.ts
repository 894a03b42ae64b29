import assert from 'node:assert/strict'
import { test } from 'node:test'
import { embeddedProfile } from '#src/config/profiles.js'
import { optionWithVariable } from '#src/config/providers.js'
import { singleNodeOptions } from '#src/config/single-node.js'
import { brokerConfigFrom } from '#src/config/start.js'

const PACKAGE = 'org.apache.kafka.common.config.provider'
const PROVIDERS = new Map([
  ['config.providers', 'file, dir,env,vault'],
  ['config.providers.file.class', `${PACKAGE}.FileConfigProvider`],
  ['config.providers.dir.class', `${PACKAGE}.DirectoryConfigProvider`],
  ['config.providers.dir.param.allowed.paths', '/secrets'],
  ['config.providers.env.class', `${PACKAGE}.EnvVarConfigProvider`],
  ['config.providers.env.param.allowlist.pattern', 'KEY_.*'],
  ['config.providers.vault.class', 'com.example.Vault'],
])
const FILES: Record<string, string> = {
  '/a.properties': '\ufeffkey = of file\r\n',
  '/secrets/key': 'of $& directory',
  '/secrets2/key': 'x',
  'C:/kafka/a.properties': 'key=of drive',
}
const sources = {
  environment: { KEY_1: 'of environment', HOME: '/' },
  readFile: (path: string) => Buffer.from(FILES[path] ?? assert.fail(`${path} does not exist`)),
}

function passwordOf(variable: string): string {
  const properties = new Map([...PROVIDERS, ['ssl.key.password', `<\${${variable}}>`]])
  const loaded = brokerConfigFrom({ properties, profile: embeddedProfile, sources })
  if (!loaded.ok) return loaded.lines.join()
  assert.deepEqual(loaded.warnings, [])
  return loaded.config.get('ssl.key.password')!
}

test('values come from files, directories and the environment', () => {
  assert.equal(passwordOf('file:/a.properties:key'), '<of file>')
  assert.equal(passwordOf('file:C:/kafka/a.properties:key'), '<of drive>')
  assert.equal(passwordOf('dir:/secrets:key'), '<of $& directory>')
  assert.equal(passwordOf('env:KEY_1'), '<of environment>')
  assert.equal(passwordOf('other:key'), `<\${other:key}>`)
})

test('a comment in a properties file may be in Latin-1, but a value may not', () => {
  const load = (text: string) => {
    const properties = new Map([...PROVIDERS, ['ssl.key.password', `\${file:/b.properties:key}`]])
    const readFile = () => Buffer.from(text, 'latin1')
    return brokerConfigFrom({ properties, profile: embeddedProfile, sources: { ...sources, readFile } }).ok
  }
  assert.equal(load('# für\nkey=a'), true)
  assert.equal(load('key=für'), false)
})

test('a variable without a value never becomes a password', () => {
  assert.match(passwordOf('env:KEY_2'), /ssl.key.password.*has no value/)
  assert.match(passwordOf('file:/b.properties:key'), /does not exist/)
  assert.match(passwordOf('env:HOME'), /allowlist.pattern/)
  assert.match(passwordOf('dir:/secrets:../secrets2/key'), /not in allowed.paths/)
  assert.match(passwordOf('vault:key'), /config.providers.vault.class must be/)
  assert.equal(
    optionWithVariable(
      new Map([
        ['a', `\${other:key}`],
        ['b', `\${env:KEY_1}`],
      ]),
      PROVIDERS,
    ),
    'b',
  )
})

test('classes that would change who may do what are rejected', () => {
  for (const option of ['principal.builder.class', 'client.quota.callback.class', 'create.topic.policy.class.name']) {
    const loaded = brokerConfigFrom({ properties: new Map([[option, 'com.example.Own']]), profile: embeddedProfile })
    assert.match(loaded.ok ? '' : loaded.lines.join(), /cannot load Java classes/)
  }
})

test('defaults that follow from an option get the value of its variable', () => {
  const options = singleNodeOptions(new Map([...PROVIDERS, ['node.id', `\${env:KEY_ID}`]]), embeddedProfile)
  const loaded = brokerConfigFrom({ ...options, sources: { ...sources, environment: { KEY_ID: '7' } } })
  assert.equal(loaded.ok ? loaded.config.node.quorumVoters[0]!.nodeId : loaded.lines.join(), 7)
})

const JAAS = 'listener.name.sasl_plaintext.plain.sasl.jaas.config'

function refusalWithoutProviders(option: string, value: string): string {
  const properties = new Map([
    ['listeners', 'SASL_PLAINTEXT://localhost:0'],
    [option, value],
  ])
  const loaded = brokerConfigFrom({ ...singleNodeOptions(properties, embeddedProfile), sources })
  return loaded.ok ? '' : loaded.lines.join()
}

test('a placeholder that no provider replaces never becomes a password', () => {
  for (const [option, value] of [
    [JAAS, `a.B required user_a="hush" user_admin="\${file:/a.properties:key}";`],
    [JAAS, `a.B required user_admin="\${ADMIN_PASSWORD}";`],
    ['http.token', `\${env:KEY_1}`],
    ['http.token', `\${TOKEN:-hush}`],
    ['http.token', `hush-\${env:KEY_1`],
    ['console.token', `\${own:key}`],
    ['super.users', `User:\${ADMIN};User:node`],
  ] as const) {
    const refusal = refusalWithoutProviders(option, value)
    assert.match(refusal, /no config provider replaces/, value)
    assert.doesNotMatch(refusal, /hush/)
    assert.equal(optionWithVariable(new Map([[option, value]]), new Map()), option, 'as a dynamic config')
  }
})

test('text that only resembles a placeholder is kept', () => {
  for (const password of ['a${b', `x7\${Qz:9}k`, `\${}`])
    assert.equal(refusalWithoutProviders('http.token', password), '')
  assert.equal(refusalWithoutProviders('ssl.principal.mapping.rules', `RULE:^CN=(?<n>.*)$/\${n}/`), '')
  assert.equal(refusalWithoutProviders('some.plugin.password', `\${file:/a:b}`), '')
})

test('a password from a provider may look like a placeholder', () => {
  const properties = new Map([...PROVIDERS, ['http.token', `\${env:KEY_1}`]])
  const environment = { KEY_1: `\${file:a:b}` }
  const loaded = brokerConfigFrom({ properties, profile: embeddedProfile, sources: { ...sources, environment } })
  assert.equal(loaded.ok && loaded.config.get('http.token'), environment.KEY_1)
})
