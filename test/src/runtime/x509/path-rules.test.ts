import assert from 'node:assert/strict'
import { X509Certificate } from 'node:crypto'
import { test } from 'node:test'
import { rootCertificates } from 'node:tls'
import { readCertificate, validityOf } from '#src/runtime/x509/certificate.js'
import { checkCertificate } from '#src/runtime/x509/path-rules.js'
import { createChain } from '../../../compat/chains/generate.js'
import { createJudge } from '../../../compat/chains/judge.js'
import { ruleChains } from '../../../compat/chains/rules.js'

test('a chain that breaks one rule is refused, and a similar one is accepted', async () => {
  for (const chain of ruleChains()) {
    const refusal = await createJudge(chain)(chain)
    assert.equal(refusal === null, chain.isValid, `${chain.name}: ${refusal}`)
  }
})

test('an issuer whose name only OpenSSL recognizes does not switch the rules off', async () => {
  for (const role of ['client', 'server'] as const) {
    const chain = createChain(role, 2, [[0, 'writes its issuer with the tag 22']])
    assert.match(String(await createJudge(chain)(chain)), /has no issuer/)
  }
})

test('a certificate that was accepted is judged again when it comes with another authority', async () => {
  const good = createChain('client', 3, [])
  const demanding = createChain('client', 3, [[1, 'demands a policy after 0']]).sent[1]!
  const judge = createJudge(good)
  assert.equal(await judge(good), null)
  assert.match(String(await judge({ ...good, sent: good.sent.with(1, demanding) })), /NO_EXPLICIT_POLICY/)
})

test('the public authorities are well-formed, and have the dates that OpenSSL reads', () => {
  assert.ok(rootCertificates.length > 50)
  for (const pem of rootCertificates) {
    const { raw, validFrom, validTo, subject } = new X509Certificate(pem)
    assert.deepEqual(validityOf({ raw }), { from: Date.parse(validFrom), until: Date.parse(validTo) })
    assert.ok(checkCertificate(readCertificate(raw), true, Date.parse(validFrom)), subject)
  }
})
