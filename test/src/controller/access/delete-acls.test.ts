import assert from 'node:assert/strict'
import { test } from 'node:test'
import { createAcls } from '#src/controller/access/create-acls.js'
import { deleteAcls } from '#src/controller/access/delete-acls.js'
import { MATCH } from '#src/metadata/acl/acl-codes.js'
import { findCandidates } from '#src/metadata/acl/acl-filter.js'
import { ALL_ACLS, allow, filterOf } from '../../../support/acls.js'
import { TestController } from '../support.js'

test('an ACL that several filters match is listed for each and removed once', () => {
  const controller = new TestController()
  controller.run(
    createAcls({ creations: ['ab', 'a*', '*', 'a', 'abc*'].map(name => allow('u', 'READ', 'TOPIC', name)) }),
  )
  const named = { ...ALL_ACLS, resourceNameFilter: 'ab' }
  const { records, response } = controller.run(deleteAcls({ filters: [named, { ...named, patternTypeFilter: MATCH }] }))
  const listed = response.filterResults.map(({ matchingAcls }) => matchingAcls.map(acl => acl.resourceName).sort())
  assert.deepEqual([records.length, listed], [3, [['ab'], ['*', 'a', 'ab']]])
})

test('the work of a request is bounded, and the filter for one ACL examines no others', () => {
  const controller = new TestController()
  const creations = Array.from({ length: 10_000 }, (_, i) => allow(`user-${i}`, 'READ', 'TOPIC', 't'))
  controller.run(createAcls({ creations }))
  assert.equal(findCandidates(controller.image.acls, filterOf(creations[7]!)).length, 1)
  assert.throws(() => controller.run(deleteAcls({ filters: new Array(11).fill(ALL_ACLS) })), /too many ACLs/)
  controller.run(createAcls({ creations: [allow('last', 'READ', 'TOPIC', 't')] }))
  assert.throws(() => controller.run(deleteAcls({ filters: [ALL_ACLS] })), /more than 10000/)
  assert.equal(controller.image.acls.entries.size, 10_001)
})
