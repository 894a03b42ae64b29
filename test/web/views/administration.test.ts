/** States of the administrative views that the browser suite does not bring about. */
import '../fake-browser.js'
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { ComponentProps } from 'preact'
import type { TopicDetail } from '#src/services/console/api/topics/types.js'
import { Acls } from '../../../web/views/access/acls.js'
import { EditDialog } from '../../../web/views/configs/option-dialogs.js'
import { NextMessagePage } from '../../../web/views/groups/next-message.js'
import { View as Health } from '../../../web/views/health/index.js'
import { BrokerPage } from '../../../web/views/nodes/broker-page.js'
import { ReassignDialog } from '../../../web/views/nodes/reassign-dialog.js'
import { RunCard } from '../../../web/views/nodes/run-card.js'
import { Diff } from '../../../web/views/schemas/diff.js'
import { LevelButton } from '../../../web/views/schemas/level.js'
import { EmptyDialog } from '../../../web/views/topics/dialogs.js'
import { Settings } from '../../../web/views/topics/settings.js'
import { fireTimers, takeRequest } from '../fake-browser.js'
import { click, control, fill, screen, see, show, submit } from '../screen.js'

const onClose = () => {}

/** Submits the open form, answers its request, and returns the body of that request. */
async function submitted(response: unknown = {}, status?: number): Promise<Record<string, unknown>> {
  await submit()
  const request = takeRequest('POST')
  await request.respond(response, status)
  return request.body
}

test('an ACL for the cluster gets its fixed name, and loses operations that apply only to topics', async () => {
  const acl = {
    principal: 'User:a ',
    resourceType: 'topic',
    name: 't',
    pattern: 'prefixed',
    permission: 'deny',
    operation: 'read',
    host: '*',
  }
  await show(Acls, {})
  await takeRequest().respond({ hasAuthorizer: true, acls: [acl] })
  await click('Edit User:a : deny read on topics starting with t from any host')
  await fill({ alter: true, 'Resource type': 'cluster', Host: ' ::1 ' })
  const changes = {
    resourceType: 'cluster',
    name: 'kafka-cluster',
    pattern: 'literal',
    operation: 'alter',
    host: '::1',
  }
  assert.deepEqual(await submitted(), { acls: [{ ...acl, ...changes }], replaces: acl })
})

test('the consent to delete records applies only to the value for which it was given', async () => {
  await show(EditDialog, { resource: { type: 'topic', name: 't' }, option: null, onClose })
  await fill({ Name: 'retention.ms', Value: '1d' })
  await submitted({ isChanged: false, warning: 'Remote segments are lost.' })
  see('Remote segments are lost.')
  await fill({ 'Change it anyway': true, Value: '1' })
  assert.equal((await submitted({ isChanged: false })).mayDeleteRecords, false)
  await fill({ 'Change it anyway': true })
  assert.equal((await submitted({ isChanged: true })).mayDeleteRecords, true)
})

test('the dialog of an option without effect says so', async () => {
  const warning = { kind: 'no effect', text: 'background.threads has no effect on Ottla nodes.' } as const
  const setting = { name: 'background.threads', value: '8', source: 'default', overridden: [] }
  const option = { ...setting, sensitive: false, isReadOnly: false, description: null, warning }
  await show(EditDialog, { resource: { type: 'cluster', name: '' }, option, onClose })
  see(warning.text)
})

test('the next message of a group may be deleted, held back, or not found in time', async () => {
  for (const [outcome, skipped, text, link, address] of [
    ['found', ['deleted'], 'auto.offset.reset', 'Open offset 9', /message=0-9$/],
    ['held', [], 'until the transaction ends', 'Open offset 9', /uncommitted=true$/],
    ['unfinished', ['aborted'], 'Offsets 5 to 8 have only aborted', 'Search further', /^\/groups.*offset=9$/],
  ] as const) {
    await show(NextMessagePage, { group: 'g', topic: 't', partition: 0, offset: 5 })
    await takeRequest().respond({ outcome, skipped, offset: 9 })
    see(text)
    assert.match(control(link).attributeValues.get('href')!, address)
  }
})

test('the health page withdraws its verdict when the cluster cannot be reached', async () => {
  await show(Health, {})
  await takeRequest('GET /api/health').respond({
    ok: true,
    summary: { text: 'No problems found.' },
    causes: [],
    checks: [],
    findings: [],
    runbooks: {},
  })
  see('No problems found')
  await fireTimers()
  await takeRequest().disconnect()
  await takeRequest().disconnect()
  assert.equal(screen.text, "Health No connection Cannot reach the console's server. Try again")
})

test('a stopped run continues with its own limits, and shows a new plan if the old one is refused', async () => {
  const settings = { task: { kind: 'balance' }, throttle: 512 * 1024, parallel: 3 }
  const plan = {
    loads: [],
    moves: [],
    moveCount: 1,
    movingCount: 0,
    obstacles: [],
    shortfalls: [],
    defaults: { throttle: 1, parallel: 1 },
  }
  await show(RunCard, {})
  await takeRequest().respond({
    run: { ...settings, state: 'stopped', reason: 'Broker 2 is down.', notes: ['A note.'] },
  })
  see('Balancing the cluster has stopped Broker 2 is down. A note.')
  await click('Continue')
  await takeRequest().respond({ ...plan, copiedBytes: 10 })
  assert.deepEqual(await submitted({ error: 'The plan has grown.' }, 409), { ...settings, previewedBytes: 10 })
  await takeRequest().respond({ ...plan, copiedBytes: 900 })
  see('The plan has grown.', 'copies 900 B')
  await fill({ 'Even out': 'leaders' })
  await takeRequest().respond({ ...plan, copiedBytes: 0 })
  assert.equal((await submitted()).throttle, null)
  await click('Cancel the run')
  await submit()
  takeRequest('POST /api/nodes/run/cancel')
})

test('the buttons of a disk apply only to that disk', async () => {
  const disk = { state: 'online', isCordoned: false, replicas: 0, bytes: 0, freeBytes: null, totalBytes: null }
  const disks = [
    { ...disk, directory: '/a', state: 'offline' },
    { ...disk, directory: '/b', isCordoned: true },
  ]
  await show(BrokerPage, { id: '1' })
  await takeRequest('GET /api/nodes/brokers').respond({
    brokers: [{ broker: 1, state: 'up', demotedBecause: null, disks }],
    gaps: [],
  })
  see('log directory offline')
  await click('Uncordon /b of broker 1')
  assert.deepEqual(await submitted(), { broker: 1, directory: '/b' })
  await click('Drain /a of broker 1')
  assert.match(decodeURIComponent(takeRequest('GET /api/nodes/run/preview').line), /"directory":"\/a"/)
})

test('the page of a demoted broker has the evidence', async () => {
  const broker = { broker: 1, state: 'up', demotedBecause: 'broker 2 got no answer', disks: [] }
  await show(BrokerPage, { id: '1' })
  await takeRequest('GET /api/nodes/brokers').respond({ brokers: [broker], gaps: [] })
  see('demoted this broker as sick')
  see('broker 2 got no answer')
})

test('an edited reassignment warns of fewer replicas, refuses other text, and sends only the changes', async () => {
  const partitions = [0, 1].map(partition => ({ topic: 't', partition, previous: [1, 2], replicas: [1, 2] }))
  await show(ReassignDialog, { onClose })
  await takeRequest('GET /api/configs/names').respond(['1', '2'])
  await submitted({ partitions })
  await fill({ 'New replicas of t-1': '1-2' })
  await submit()
  see('t-1: enter numbers')
  await fill({ 'New replicas of t-1': '2' })
  see('Some partitions get fewer replicas')
  assert.deepEqual(await submitted(), { partitions: [{ ...partitions[1], replicas: [2] }] })
})

test('a comparison of schemas ignores line endings, but not references and metadata', async () => {
  const version = (fields: object) =>
    ({ type: 'PROTOBUF', schema: 'a\nb', references: [], ...fields }) as unknown as ComponentProps<typeof Diff>['after']
  await show(Diff, { before: version({}), after: version({ schema: 'a\r\nb\r\n' }) })
  see('No differences')
  const [before, after] = [1, 2].map(number =>
    version({ references: [{ name: 'r', subject: 's', version: number }], metadata: { owner: `team${number}` } }),
  )
  await show(Diff, { before: before!, after: after! })
  assert.deepEqual(
    screen.all('mark').map(mark => mark.text),
    ['1', '2', 'team1', 'team2'],
  )
})

test('a compatibility level is set for the registry, or removed from a subject', async () => {
  for (const [subject, Level, line] of [
    [null, 'FULL', 'PUT /api/schemas/level'],
    ['s', 'Use the default', 'DELETE /api/subject/level?subject=s'],
  ] as const) {
    await show(LevelButton, { subject, current: { level: 'NONE', isInherited: false } })
    await click('Set compatibility')
    await fill({ Level })
    await submit()
    assert.equal(takeRequest().line, line)
  }
})

test('a topic with only uncommitted messages cannot be emptied', async () => {
  await show(EmptyDialog, { detail: { id: 'id', topic: { name: 't' } } as TopicDetail, onClose })
  await takeRequest().respond({ deleted: 0, kept: 2 })
  see('no messages that can be deleted', 'Open transactions prevent the deletion of 2 messages')
  assert.equal(screen.all('form').length, 0)
})

test('retention limits count only if the topic deletes, and hidden settings are not called unset', async () => {
  for (const [retention, text] of [
    [{ isDeleted: true, ms: null, bytes: 1024 }, 'Retention 1 KiB for each partition'],
    [{ isCompacted: true, ms: 1, bytes: 1 }, 'Retention Unlimited'],
    [null, 'Retention – Needs DescribeConfigs'],
  ] as const) {
    await show(Settings, { topic: 't' })
    await takeRequest().respond(retention)
    await takeRequest().respond({ key: 'hidden', value: 'none' })
    see(text, 'Key schema – You may not read the subject', 'Value schema None')
  }
})
