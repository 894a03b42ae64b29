import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { PermissionType } from '#src/metadata/acl/acl-codes.js'
import { syncAcls } from '#src/tools/mirror/acl-follower.js'
import { aclOf } from './acl-words.js'
import { edits, Models } from './models.js'

type Rule = ReturnType<typeof aclOf>

function setUp(ofTarget: string[]) {
  const { source, target, clock } = new Models()
  const steps: string[] = []
  let [present, own, hiddenReads] = [ofTarget.map(aclOf), [] as string[], 0]
  const listed = (acls: Rule[]) => ({ errorCode: 0, resources: acls.map(acl => ({ acls: [acl] })) })
  const note = async (verb: string, { permissionType, resourceName }: Rule) => {
    await clock.pause(1)
    steps.push(
      `${verb} ${permissionType === PermissionType.DENY ? '-' : '+'}${resourceName.replace(/.*(probe).*/, '$1')}`,
    )
  }
  target.on.DescribeAcls = (_, { resourceNameFilter: name }) => listed(name && hiddenReads++ === 0 ? [] : present)
  target.on.CreateAcls = async (_, { creations: [acl] }) => {
    await note('create', acl)
    present.push(acl)
  }
  target.on.DeleteAcls = async (_, { filters: [{ resourceNameFilter }] }) => {
    await note('delete', present.find(acl => acl.resourceName === resourceNameFilter)!)
    present = present.filter(acl => acl.resourceName !== resourceNameFilter)
    return { filterResults: [] }
  }
  const remember = async (keys: string[]) => {
    await clock.pause(2)
    own = keys
    steps.push(`own ${keys.length}`)
  }
  const sync = async (...texts: string[]) => {
    source.on.DescribeAcls = () => listed(texts.map(aclOf))
    const problems = await clock.run(syncAcls(source.client, target.client, { topics: [], exclude: [] }, own, remember))
    return [steps.splice(0).join(', '), ...problems].join(' ')
  }
  return { target, sync, hiddenReads: () => hiddenReads }
}

test('nobody has a right in between, and each ACL is remembered for as long as it may exist', async () => {
  const { sync } = setUp(['ALLOW op ALTER CLUSTER', 'ALLOW op ALL TOPIC *'])
  assert.equal(await sync('ALLOW ann READ TOPIC a', 'DENY ann READ TOPIC b'), 'own 2, create -b, create +a')
  const next = ['ALLOW ann READ TOPIC c', 'DENY ann READ TOPIC d']
  assert.equal(await sync(...next), 'own 4, delete +a, create -d, create +c, delete -b, own 2')
  assert.equal(await sync(...next), '')
})

test('one probe tells whether ACLs bind the mirror, when the broker shows it, and leaves nothing behind', async () => {
  const { target, sync, hiddenReads } = setUp([])
  target.on.Metadata = edits(({ topics }) => topics[0] && (topics[0].errorCode = ErrorCode.TOPIC_AUTHORIZATION_FAILED))
  assert.match(await sync('DENY ann READ TOPIC a'), /^own 1, create -probe, delete -probe, own 0 The ACL .* So are the/)
  assert.match(await sync('ALLOW ann READ TOPIC a'), /^ The ACL .* lock the mirror out\. Run/)
  assert.equal(hiddenReads(), 2)
})
