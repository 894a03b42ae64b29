import assert from 'node:assert/strict'
import { X509Certificate } from 'node:crypto'
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { type TestContext, test } from 'node:test'
import { issue } from '#src/cli/container/pod/issue.js'
import { writePlacement } from '#src/cli/container/pod/placement.js'
import { keyStoreOf, type Pod } from '#src/cli/container/pod/settings.js'
import { CertificateAuthority } from '#src/security/tls/certificate-authority.js'
import { configOfPod, mount, temporaryPod } from '../../../../support/pod-files.js'

function podWithKey(context: TestContext, key: string, certificate: string): Pod {
  const pod = temporaryPod(context)
  mount(pod, { 'tls/tls.key': key, 'tls/tls.crt': certificate })
  writePlacement(pod, { rack: null, external: { host: '192.0.2.7', port: 9095 } })
  return pod
}

/** Lets the issuer check once, and stops it as Kubernetes does. Resolves with its exit status. */
function issueOnce(pod: Pod): Promise<number> {
  process.env.POD_NAME = 'shop-1'
  const status = issue(pod)
  process.listeners('SIGTERM').at(-1)!('SIGTERM')
  return status
}

const authority = CertificateAuthority.create({ now: Date.now(), days: 1 })

test("the issuer leaves the node's key where the node looks for it, but not the key of the CA", async context => {
  const pod = podWithKey(context, authority.key, authority.certificate)
  assert.equal(await issueOnce(pod), 0)
  const text = readFileSync(configOfPod(pod, 1).effective.get('ssl.keystore.location')!, 'utf8')
  assert.ok(new X509Certificate(text).checkIP('192.0.2.7'))
  assert.ok(!text.includes(authority.key))
  assert.deepEqual(readdirSync(pod.identity).sort(), ['node.pem', 'placement.json'])
})

test('a wrong Secret does not fail the issuer, which would make its pod unready', async context => {
  const pod = podWithKey(context, 'no key', authority.certificate)
  assert.equal(await issueOnce(pod), 0)
  assert.equal(existsSync(keyStoreOf(pod)), false)
})
