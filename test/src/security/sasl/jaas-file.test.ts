import assert from 'node:assert/strict'
import { test } from 'node:test'
import { readJaasFile } from '#src/security/sasl/jaas-file.js'
import { SaslRig } from './support.js'

const FILE = 'java.security.auth.login.config'
const withValue = (value: string): string => `KafkaServer { a.B required key="${value}"; };`

/** The value of the option `key` in the section KafkaServer. */
function read(content: string | Buffer, properties: Record<string, string> = { [FILE]: '/jaas' }, path = '/jaas') {
  const rig = new SaslRig()
  rig.files.set(path, content)
  for (const [name, value] of Object.entries(properties)) rig.systemProperties.set(name, value)
  return readJaasFile(['a.KafkaServer', 'KafkaServer'], rig)[0]?.options.get('key')
}

test('a system property that is not set matters only in the section that is used', () => {
  const client = `Client { com.sun.security.auth.module.Krb5LoginModule required keyTab="\${unset}/a.keytab"; };`
  assert.equal(read(client + withValue('x')), 'x')
  assert.equal(read(`${withValue(`\${unset}`)} a.${withValue('x')}`), 'x')
  assert.throws(() => read(withValue(`\${unset}`)), /column 32: .*is set with -D/)
})

test('system properties are expanded as in Java, and never to an empty password', () => {
  const properties = { [FILE]: '/jaas', a: `$&\${b}`, 'b{c': 'x', empty: '' }
  for (const [written, value] of [
    [`\${a}\${/}\${b{c}`, `$&\${b}/x`],
    [`\${{a}}\${a`, `\${{a}}\${a`],
    [`\${{\${a}`, `\${{\${a}`],
    [`x\${empty}`, 'x'],
  ] as const) {
    assert.equal(read(withValue(written), properties), value)
  }
  assert.throws(() => read(withValue(`\${empty}`), properties), /is not empty/)
})

test('the file may be named by a URL or with properties, or lie in the home directory', () => {
  const text = withValue('x')
  for (const [name, path] of [
    [`=\${dir}/jaas`, '/etc/jaas'],
    ['file:conf/jaas', 'conf/jaas'],
    ['FILE:///a%20b', '/a b'],
    ['file:/100%', '/100%'],
  ] as const) {
    assert.equal(read(text, { [FILE]: name, dir: '/etc' }, path), 'x', name)
  }
  assert.equal(read(text, { 'user.home': '/home' }, '/home/.java.login.config'), 'x')
  assert.equal(read(text, { 'user.home': '/home' }), undefined)
  assert.throws(() => read(text, { [FILE]: 'https://host.invalid/jaas' }), /expected a path or a file: URL/)
})

test('a comment in another encoding does not change a password', () => {
  const text = withValue('pä€')
  for (const bytes of [
    Buffer.concat([Buffer.from('// für\n', 'latin1'), Buffer.from(text)]),
    Buffer.from(`\ufeff${text}`),
  ]) {
    assert.equal(read(bytes), 'pä€')
  }
})

test('a valid file may have the replacement character, as in Java', () => {
  assert.equal(read(Buffer.from(withValue('\ufffd💀'))), '\ufffd💀')
})

test('a password or a file in another encoding is refused', () => {
  for (const encoding of ['latin1', 'utf16le'] as const) {
    assert.throws(() => read(Buffer.from(withValue('pä'), encoding)), /line 1, column \d+: .*save it as UTF-8/)
  }
})
