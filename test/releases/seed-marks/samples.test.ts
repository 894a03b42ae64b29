/**
 * Each archive has a node that started with SEED. An operator then deleted the user `gone`, that user's ACL, the group's
 * config and version 2 of the subject. 0.30.0 is the last release that stored no marks of seeds, and 0.31.0 the first
 * that did. Never change the archives to make a test pass.
 */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { seededBroker } from '../../src/testing/controls/seed/seeded-broker.js'
import { unpackedFolder } from '../../support/system/scratch-folder.js'

const SEED = {
  records: { t: ['tea'] },
  topics: { t: { config: { 'retention.ms': -1 } } },
  schemas: { s: ['"int"', '"long"'] },
  groups: { g: { config: { 'share.auto.offset.reset': 'earliest' } } },
  users: { stays: 'one', gone: 'two' },
  acls: ['stays', 'gone'].map(user => ({ user, allow: 'read', topic: 't' })),
}

for (const version of ['0.30.0', '0.31.0']) {
  test(`what was deleted under ${version} stays deleted at every start, and a later entry is created`, async t => {
    const kafka = seededBroker(t, () => unpackedFolder(t, `test/releases/seed-marks/${version}.tar.gz`))
    await kafka.start(SEED)
    await kafka.start({ ...SEED, users: { ...SEED.users, later: 'three' } })
    const places = kafka.reports.map(line => line.split(': ')[2])
    assert.deepEqual(places, ['schemas.s[1]', 'groups.g.config', 'acls[1]', 'users.gone'])
    assert.match(await kafka.ok('users list'), /later/)
    assert.doesNotMatch((await kafka.ok('users list')) + (await kafka.ok('acls list')), /gone/)
  })
}
