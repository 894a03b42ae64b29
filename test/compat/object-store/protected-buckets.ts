/** What the commands for backups do in buckets of MinIO that have Object Lock, deny deletions or demand encryption. */

import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { join } from 'node:path'
import { type BucketLocation, parseStoreUrl } from '#src/config/tiering/store-url.js'
import { startBroker } from '#src/index.js'
import { openS3Store } from '#src/object-store/s3/s3-store.js'
import { childrenOf, parseXml, textAt } from '#src/object-store/s3/xml.js'
import { closing } from '../../harness/checks.js'
import { run } from '../../harness/process.js'
import { failsAs, keysIn } from '../../support/stores/store-contract.js'
import { projectDirectory } from '../broker.js'
import { KMS_KEY, type S3Server } from './servers.js'

type Environment = S3Server['env']

const OTTLA = join(projectDirectory, 'dist', 'bundle', 'main.cjs')
const RECORDS = [
  { key: 'a', value: 'first' },
  { key: 'b', value: 'second' },
]
const RETENTION =
  '<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled><Rule><DefaultRetention>' +
  '<Mode>COMPLIANCE</Mode><Days>1</Days></DefaultRetention></Rule></ObjectLockConfiguration>'

export const PROTECTED_BUCKETS: Readonly<Record<string, (server: S3Server) => Promise<void>>> = {
  async 'with Object Lock keeps what prune deletes, and has its backups again without the delete markers'(server) {
    await server.call('PUT', 'locked', '', { 'x-amz-bucket-object-lock-enabled': 'true' })
    await server.call('PUT', 'locked?object-lock', RETENTION)
    const url = server.url().replace('records', 'locked')
    const versions = async (kind: 'Version' | 'DeleteMarker'): Promise<string[]> =>
      childrenOf(parseXml(await server.call('GET', 'locked?versions'))!, kind).map(
        entry => `locked/${textAt(entry, 'Key')}?versionId=${textAt(entry, 'VersionId')}`,
      )
    using store = closing(server.open(url))
    await backUpTwice(server.env, url)
    const written = await versions('Version')
    await backup(server.env, 0, 'prune', url, '--keep', '1ms', '--yes')
    assert.equal((await keysIn(store)).filter(key => key.startsWith('manifests/')).length, 1)
    assert.deepEqual(await versions('Version'), written)

    const earlier = await versions('DeleteMarker')
    await store.delete(await keysIn(store))
    assert.deepEqual(await keysIn(store), [])
    for (const marker of await versions('DeleteMarker')) {
      if (!earlier.includes(marker)) await server.call('DELETE', marker)
    }
    await backup(server.env, 0, 'verify', url, '--all')
  },

  async 'that denies deletions takes backups, and prune fails without harm'(server) {
    const env = await userWhoIsDenied(server, { Action: ['s3:DeleteObject'] })
    await backUpTwice(env, server.url('kept'))
    // The leases that the user could not delete would protect the older backup for hours.
    const leases = server.open(server.url('kept/running'))
    await leases.delete(await keysIn(leases)).finally(() => leases.close())
    assert.match(await backup(env, 1, 'prune', server.url('kept'), '--keep', '1ms', '--yes'), /AccessDenied/)
    await backup(env, 0, 'verify', server.url('kept'), '--all')
  },

  async 'that demands encryption takes objects of all sizes if the URL asks for it'(server) {
    const Condition = { Null: { 's3:x-amz-server-side-encryption': ['true'] } }
    const env = await userWhoIsDenied(server, { Action: ['s3:PutObject'], Condition })
    const open = (more: string) => openS3Store(parseStoreUrl(server.url() + more) as BucketLocation, env)
    const plain = open('')
    await failsAs(plain.put('k', Buffer.alloc(1)), 'refused', /AccessDenied/).finally(() => plain.close())
    for (const [more, encryption] of Object.entries({
      '&sse=AES256': 'AES256',
      [`&sse-kms-key-id=${KMS_KEY}`]: 'aws:kms',
    })) {
      using store = closing(open(more))
      for (const size of [0, 100, 9 * 2 ** 20]) {
        const bytes = randomBytes(size)
        await store.put(`${size}`, bytes)
        assert.ok(bytes.equals(await store.get(`${size}`, size)))
        assert.equal((await server.request('HEAD', `${size}`)).headers.get('x-amz-server-side-encryption'), encryption)
      }
    }
  },
}

/** Runs `ottla backup`, expects the status, and returns the messages. */
async function backup(env: Environment, status: number, ...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await run(process.execPath, [OTTLA, 'backup', ...args], { env })
  assert.equal(code, status, stdout + stderr)
  return stderr
}

async function backUpTwice(env: Environment, url: string): Promise<void> {
  await using broker = await startBroker({ topics: ['orders'] })
  for (const record of RECORDS) {
    await broker.produce('orders', [record])
    await backup(env, 0, url, '-b', broker.brokers[0]!)
  }
}

/** MinIO applies the policy of a bucket only to anonymous requests, so the rule goes into that of a session. */
async function userWhoIsDenied(server: S3Server, rule: object): Promise<Environment> {
  const Resource = ['arn:aws:s3:::*']
  const Statement = [
    { Effect: 'Allow', Action: ['s3:*'], Resource },
    { Effect: 'Deny', Resource, ...rule },
  ]
  const Policy = JSON.stringify({ Version: '2012-10-17', Statement })
  const form = new URLSearchParams({ Action: 'AssumeRole', Version: '2011-06-15', Policy })
  const answer = await server.call('POST', '', String(form), { 'content-type': 'application/x-www-form-urlencoded' })
  const field = (name: string): string => textAt(parseXml(answer), 'AssumeRoleResult', 'Credentials', name)
  return {
    ...server.env,
    AWS_ACCESS_KEY_ID: field('AccessKeyId'),
    AWS_SECRET_ACCESS_KEY: field('SecretAccessKey'),
    AWS_SESSION_TOKEN: field('SessionToken'),
  }
}
