/** The part `tools` of the suite `setups` compares more commands with Kafka's tool. */
import assert from 'node:assert/strict'
import { after, beforeEach, test } from 'node:test'
import { STANDARD_AUTHORIZER } from '#src/config/authorizer.js'
import { startBroker } from '#src/index.js'
import { deleteAcls, findAcls, inWords } from '#src/kafka-client/admin/acls.js'
import { clientFor } from '../../../../support/clients/kafka-client.js'
import { startBrokerFor } from '../../../../support/system/started-nodes.js'
import { runScript } from './support.js'

const kafka = await startBroker({
  options: { 'authorizer.class.name': STANDARD_AUTHORIZER, 'super.users': 'User:ANONYMOUS' },
})
const client = await clientFor({ after }, kafka.bootstrapServers)
beforeEach(() => deleteAcls(client, [{}]))
after(() => kafka.close())

const acls = (line: string, typed?: string) =>
  runScript('acls', ['--bootstrap-server', kafka.bootstrapServers, ...line.split(' ')], typed)
const stored = async () => inWords(await findAcls(client, {})).map(acl => Object.values(acl).join(' '))

const PATTERN = 'ResourcePattern(resourceType=TOPIC, name=t, patternType=LITERAL)'
const ENTRY = '(principal=User:al, host=*, operation=READ, permissionType=ALLOW)'
const READ = '--allow-principal User:al --operation read --topic t'

test('--add prints what Kafka prints, and succeeds a second time', async () => {
  const stdout = `Adding ACLs for resource \`${PATTERN}\`: \n \t${ENTRY}\n\n`
  assert.deepEqual(await acls(`--add ${READ}`), { code: 0, stdout, stderr: '' })
  const again = `Acl (pattern=${PATTERN}, entry=${ENTRY}) already exists.\n`
  assert.deepEqual(await acls(`--add ${READ}`), { code: 0, stdout: again, stderr: '' })
})

test('--add combines each principal with the hosts of its permission', async () => {
  const allow = '--allow-principal User:al --allow-principal User:bo --allow-host 10.0.0.1'
  await acls(`--add ${allow} --deny-principal User:* --deny-host ::1 --cluster kafka-cluster`)
  assert.deepEqual(await stored(), [
    'User:* cluster kafka-cluster literal deny all 0:0:0:0:0:0:0:1',
    'User:al cluster kafka-cluster literal allow all 10.0.0.1',
    'User:bo cluster kafka-cluster literal allow all 10.0.0.1',
  ])
})

test('roles are added and removed with the same arguments', async () => {
  const roles =
    '--allow-principal User:al --producer --consumer --idempotent --topic a. --group a. --resource-pattern-type prefixed'
  await acls(`--add ${roles}`)
  assert.deepEqual(await stored(), [
    'User:al cluster kafka-cluster literal allow idempotent-write *',
    'User:al group a. prefixed allow read *',
    ...['create', 'describe', 'read', 'write'].map(operation => `User:al topic a. prefixed allow ${operation} *`),
  ])
  assert.deepEqual(await acls(`--remove --force ${roles}`), { code: 0, stdout: '', stderr: '' })
  assert.deepEqual(await stored(), [])
})

test('an Allow that matches nothing is added with a warning', async () => {
  const { code, stderr } = await acls('--add --allow-principal User:al --topic orders*')
  assert.equal(code, 0)
  assert.match(stderr, /^Warning: .*Write 'orders' with --resource-pattern-type prefixed\.\n$/)
  assert.equal((await stored()).length, 1)
})

test('a Deny that protects nothing is refused, and so is the Allow beside it', async () => {
  for (const mistake of [
    '--deny-principal User:bo --topic orders* --force',
    '--deny-principal user:bo --topic t',
    '--deny-principal User:bo --deny-host localhost --topic t',
    '--deny-principal User:bo --group a,b',
    '--deny-principal User:bo --topic t --cluster --resource-pattern-type prefixed',
    '--deny-host 10.0.0.1 --topic t',
  ]) {
    assert.equal((await acls(`--add --allow-principal User:* ${mistake}`)).code, 1, mistake)
  }
  assert.deepEqual(await stored(), [])
})

test('--force adds a Deny for an unusual name that can exist', async () => {
  assert.equal((await acls('--add --deny-principal User:bo --group a,b --force')).code, 0)
  assert.deepEqual(await stored(), ['User:bo group a,b literal deny all *'])
})

test('a resource that Kafka skips silently gets a warning', async () => {
  const { code, stderr } = await acls('--add --allow-principal User:al --producer --topic t --group g')
  assert.deepEqual(
    { code, stderr },
    { code: 0, stderr: "Warning: the role has no ACL for the resource 'g', so it is skipped.\n" },
  )
})

test('--remove deletes nothing if it would skip an argument', async () => {
  await acls('--add --deny-principal User:al --topic t')
  const { code, stderr } = await acls('--remove --deny-principal User:al --allow-host 10.0.0.1 --topic t --force')
  assert.match(stderr, /--allow-host needs --allow-principal/)
  assert.deepEqual({ code, acls: await stored() }, { code: 1, acls: ['User:al topic t literal deny all *'] })
})

test('--remove asks first, and fails without a terminal', async () => {
  await acls(`--add ${READ}`)
  const question = `Are you sure you want to remove ACLs: \n \t${ENTRY}\n from resource filter \`${PATTERN}\`? (y/n)\n`
  const stderr = 'ottla: nothing was removed: without a terminal, add --force\n'
  assert.deepEqual(await acls(`--remove ${READ}`), { code: 1, stdout: question, stderr })
  assert.equal((await acls(`--remove ${READ}`, 'n\n')).code, 0)
  assert.equal((await stored()).length, 1)
  assert.equal((await acls(`--remove ${READ}`, 'y\n')).code, 0)
  assert.deepEqual(await stored(), [])
})

test('--remove without a principal deletes all ACLs of a resource, unless the command names fewer', async () => {
  await acls(`--add ${READ} --deny-principal User:bo`)
  for (const narrowing of ['--operation Write', '--allow-host 10.0.0.1', '--producer']) {
    assert.equal((await acls(`--remove --force --topic t ${narrowing}`)).code, 1, narrowing)
  }
  assert.equal((await stored()).length, 2)
  await acls('--remove --force --topic t')
  assert.deepEqual(await stored(), [])
})

test('--remove succeeds with a warning if nothing matches', async () => {
  const { code, stderr } = await acls(`--remove --force ${READ}`)
  assert.equal(code, 0)
  assert.match(stderr, /^Warning: no ACL .* none was removed/)
})

test('a change that locks its author out gets a warning, and as a Deny it needs --force', async context => {
  const options = { 'authorizer.class.name': STANDARD_AUTHORIZER, 'allow.everyone.if.no.acl.found': 'true' }
  const open = await startBrokerFor(context, { options })
  const run = (line: string) => runScript('acls', ['--bootstrap-server', open.bootstrapServers, ...line.split(' ')])
  const refused = await run('--add --deny-principal User:bo --cluster')
  assert.match(refused.stderr, /nothing was added: .*could no longer manage ACLs/)
  assert.equal((await run('--add --allow-principal User:ANONYMOUS --allow-principal User:al --cluster')).stderr, '')
  const { code, stderr } = await run('--remove --force --allow-principal User:ANONYMOUS --cluster')
  assert.equal(code, 0)
  assert.match(stderr, /^Warning: you \(User:ANONYMOUS\) could no longer manage ACLs/)
})
