import assert from 'node:assert/strict'
import { X509Certificate } from 'node:crypto'
import { existsSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { type CertificatesOptions, writeCertificates } from '#src/cli/certificates.js'
import { scratchFolder } from '../../support/system/scratch-folder.js'

function folder(t: TestContext) {
  const parent = scratchFolder(t)
  const out = join(parent, 'new')
  return {
    out,
    write: (options: Partial<CertificatesOptions>) => writeCertificates({ out, ...options }, Date.now()).join('\n'),
    read: (name: string) => readFileSync(join(out, name), 'utf8'),
  }
}

test('writes an authority, nodes and clients; only the owner can read keys', t => {
  const { out, write, read } = folder(t)
  assert.match(write({ node: ['n=kafka,10.0.0.1'], client: ['a'] }), /User:CN=n at kafka, 10.0.0.1/)
  assert.equal(readdirSync(out).sort().join(' '), 'a.crt a.key a.pem ca.key ca.pem n.crt n.key n.pem')
  for (const name of ['ca.key', 'n.key', 'n.pem']) assert.equal(statSync(join(out, name)).mode & 0o777, 0o600)
  assert.ok(read('n.pem').startsWith(read('n.key') + read('n.crt')))
  assert.equal(new X509Certificate(read('n.crt')).subjectAltName, 'DNS:kafka, IP Address:10.0.0.1')
})

test('keeps existing keys unless asked to renew, and never replaces the authority', t => {
  const { out, write, read } = folder(t)
  write({ node: ['n'] })
  const [caKey, key] = [read('ca.key'), read('n.key')]
  assert.match(write({ node: ['n'], client: ['a'] }), /^Using .*\nKept .*\nCreated /)
  assert.throws(() => write({ node: ['n=other'] }), /is for other hosts; --renew/)
  assert.equal(read('n.key'), key)
  assert.match(write({ node: ['n'], renew: true }), /Replaced/)
  assert.notEqual(read('n.key'), key)
  rmSync(join(out, 'ca.pem'))
  assert.throws(() => write({ renew: true }), /cannot use the authority/)
  assert.equal(read('ca.key'), caKey)
})

test('writes nothing if an argument is wrong', t => {
  const { out, write } = folder(t)
  assert.throws(() => write({ client: ['../a'] }), /invalid name/)
  assert.throws(() => write({ client: ['CA'] }), /is taken/)
  assert.throws(() => write({ node: ['a'], client: ['a'] }), /is taken/)
  assert.throws(() => write({ node: ['a', 'b=kafka:9092'] }), /not a host name/)
  for (const days of ['0', '1.5', '', '99999']) assert.throws(() => write({ days }), /--days/)
  assert.equal(existsSync(out), false)
})
