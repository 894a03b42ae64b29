/** The expected texts are those of the tools of Kafka 4.3. */
import assert from 'node:assert/strict'
import { PassThrough } from 'node:stream'
import { after, test } from 'node:test'
import { runTool } from '#src/cli/container/kafka-tools/run-tool.js'
import { STANDARD_AUTHORIZER } from '#src/config/authorizer.js'
import { startBroker } from '#src/index.js'
import { createAcls } from '#src/kafka-client/admin/acls.js'
import { commitOffsets } from '#src/kafka-client/admin/group-offsets.js'
import { quotaResource } from '#src/kafka-client/admin/quotas.js'
import { setPassword } from '#src/kafka-client/admin/users.js'
import { AclOperation, AclResourceType, PatternType, PermissionType } from '#src/metadata/acl/acl-codes.js'
import { SCRAM_MECHANISMS } from '#src/metadata/scram-keys.js'
import { clientFor } from '../../../../support/clients/kafka-client.js'

const kafka = await startBroker({
  options: { 'authorizer.class.name': STANDARD_AUTHORIZER, 'super.users': 'User:ANONYMOUS' },
  topics: { orders: { partitions: 2, config: { 'retention.ms': '100000000' } } },
})
const client = await clientFor({ after }, kafka.bootstrapServers)
after(() => kafka.close())

/** Runs `kafka-LINE`, and returns what it prints. */
async function outputOf(line: string, status = 0): Promise<string> {
  const [name, ...words] = line.split(' ')
  const [stdin, output] = [new PassThrough(), new PassThrough({ highWaterMark: 1 << 20, encoding: 'utf8' })]
  const all = ['--bootstrap-server', kafka.bootstrapServers, ...words]
  const found = await runTool(`kafka-${name}`, all, { stdin, stdout: output, stderr: output })
  const text = String(output.read() ?? '')
  assert.equal(found, status, `${line}\n${text}`)
  return text
}

test('kafka-cluster lists the endpoints of the brokers', async () => {
  const [host, port] = kafka.bootstrapServers.split(':')
  assert.equal(
    await outputOf('cluster list-endpoints --include-fenced-brokers'),
    'ID         HOST      PORT       RACK       STATE      ENDPOINT_TYPE  \n' +
      `1          ${host} ${port}      null       unfenced   broker         \n`,
  )
  assert.match(await outputOf('cluster unregister', 1), /supports only cluster-id and list-endpoints/)
})

test('kafka-metadata-quorum describes the status and the replication', async () => {
  assert.match(
    await outputOf('metadata-quorum describe --status'),
    /\nMaxFollowerLag: {9}0\nMaxFollowerLagTimeMs: {3}0\nCurrentVoters: {10}\[\{"id": 1.*\}\]\nCurrentObservers: {7}\[\]\n$/,
  )
  const [titles, leader] = (await outputOf('metadata-quorum describe --replication --human-readable')).split('\n')
  assert.equal(
    titles,
    'NodeId\tDirectoryId           \tLogEndOffset\tLag\tLastFetchTimestamp\tLastCaughtUpTimestamp\tStatus\t',
  )
  assert.match(leader!, /^1 {5}\t[\w-]{22}\t\d+ *\t0 {2}\t\d+ ms ago *\t\d+ ms ago *\tLeader\t$/)
})

test('kafka-features describes the features', async () => {
  const output = await outputOf('features describe')
  assert.match(
    output,
    /^Feature: group\.version {29}SupportedMinVersion: 0 {16}SupportedMaxVersion: 1 {16}FinalizedVersionLevel: 1 {16}Epoch: \d+$/m,
  )
  assert.match(output, /^Feature: metadata\.version +SupportedMinVersion: 3\.3-IV3 /m)
})

test('kafka-consumer-groups lists and describes groups', async () => {
  await commitOffsets(client, 'g', [{ topic: 'orders', partition: 1, offset: 0 }])
  assert.equal(await outputOf('consumer-groups --list'), 'g\n')
  assert.equal(
    await outputOf('consumer-groups --list --state empty --type'),
    'GROUP                     TYPE                 STATE               \n' +
      'g                         Classic              Empty               \n',
  )
  assert.doesNotMatch(await outputOf('consumer-groups --list --state stable'), /Empty/)
  assert.equal(
    await outputOf('consumer-groups --describe --all-groups'),
    "\nConsumer group 'g' has no active members.\n\n" +
      'GROUP           TOPIC           PARTITION  CURRENT-OFFSET  LOG-END-OFFSET  LAG             CONSUMER-ID     HOST            CLIENT-ID\n' +
      'g               orders          1          0               0               0               -               -               -\n',
  )
  assert.match(await outputOf('consumer-groups --describe --group g --state'), /^g +\S+:\d+ {2}\(1\) +- +Empty +0$/m)
  assert.match(await outputOf('consumer-groups --describe --group g --members'), /#PARTITIONS/)
  assert.match(await outputOf('consumer-groups --describe --group absent'), /Group absent not found/)
})

test('kafka-configs describes topics and brokers', async () => {
  assert.equal(
    await outputOf('configs --describe --entity-type topics --entity-name orders'),
    'Dynamic configs for topic orders are:\n' +
      '  retention.ms=100000000 sensitive=false synonyms={DYNAMIC_TOPIC_CONFIG:retention.ms=100000000}\n',
  )
  assert.match(await outputOf('configs --describe --topic absent'), /^The topic 'absent' doesn't exist/)
  assert.match(
    await outputOf('configs --describe --entity-type brokers'),
    /^Dynamic configs for broker 1 are:\nDefault configs for brokers in the cluster are:\n/,
  )
  assert.match(await outputOf('configs --describe --broker 1 --all'), /^ {2}node\.id=1 .*\{STATIC_BROKER_CONFIG:/m)
  assert.match(await outputOf('configs --describe --entity-type broker-loggers', 1), /is not supported/)
})

test('kafka-configs describes the quotas and credentials of users', async () => {
  await setPassword(client, 'al', 'secret', SCRAM_MECHANISMS[0]!, 4096)
  await quotaResource(client, { user: 'al' }).change([{ name: 'producer_byte_rate', value: '1000' }], false)
  const both = quotaResource(client, { user: '<default>', client: 'x' })
  await both.change([{ name: 'consumer_byte_rate', value: '20000000' }], false)
  assert.equal(
    await outputOf('configs --describe --entity-type users'),
    "Quota configs for user-principal 'al' are producer_byte_rate=1000.0\n" +
      "SCRAM credential configs for user-principal 'al' are SCRAM-SHA-256=iterations=4096\n",
  )
  assert.equal(
    await outputOf('configs --describe --entity-type users --entity-default --entity-type clients --entity-name x'),
    "Quota configs for the default user-principal, client-id 'x' are consumer_byte_rate=2.0E7\n",
  )
  assert.equal(await outputOf('configs --describe --user bo'), '')
})

test('kafka-acls lists ACLs', async () => {
  const resource = { resourceType: AclResourceType.TOPIC, resourceName: 'orders', patternType: PatternType.LITERAL }
  const entry = { principal: 'User:al', host: '*', operation: AclOperation.READ, permissionType: PermissionType.ALLOW }
  await createAcls(client, [{ ...resource, ...entry }])
  const listed =
    'Current ACLs for resource `ResourcePattern(resourceType=TOPIC, name=orders, patternType=LITERAL)`:\n' +
    '\t(principal=User:al, host=*, operation=READ, permissionType=ALLOW)\n\n'
  assert.equal(await outputOf('acls --list'), listed)
  assert.equal(
    await outputOf('acls --list --principal User:al --topic orders'),
    `ACLs for principal \`User:al\`\n${listed}`,
  )
  assert.equal(await outputOf('acls --list --cluster'), '')
})

test('kafka-topics and kafka-get-offsets select partitions', async () => {
  assert.equal(await outputOf('topics --describe --under-min-isr-partitions'), '')
  assert.match(await outputOf('topics --describe --topic orders --at-min-isr-partitions'), /^(\tTopic: orders.*\n){2}$/)
  assert.match(
    await outputOf('topics --describe --topic orders --topics-with-overrides'),
    /^Topic: .*retention\.ms.*\n$/,
  )
  assert.equal(await outputOf('get-offsets --topic-partitions orders:1'), 'orders:1:0\n')
  assert.equal(await outputOf('get-offsets --topic-partitions other,ord.*:-1'), 'orders:0:0\n')
})

test('reassignments, the version and a new cluster id are one line each', async () => {
  assert.equal(await outputOf('reassign-partitions --list'), 'No partition reassignments found.\n')
  assert.match(await outputOf('topics --version'), /^4\.\d+\.0\n$/)
  assert.match(await outputOf('storage random-uuid'), /^\w[\w-]{21}\n$/)
})
