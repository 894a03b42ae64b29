import assert from 'node:assert/strict'
import { check } from '../../harness/checks.js'
import { eventually } from '../../support/wait.js'
import type { NodeGroup } from '../node-group.js'
import type { SecurityContext } from './context.js'
import type { JavaTools } from './java-tools.js'
import { loginOf } from './login.js'
import { passwordOf } from './plan.js'

/** Checks of Kafka's tools for security, and of all others with `--command-config`. */
export async function toolChecks(context: SecurityContext, nodes: NodeGroup): Promise<void> {
  const { tools } = context
  await check(context, 'acls: adds, lists and removes rules, which take effect', () => acls(tools, nodes))
  await check(context, 'configs: creates, changes and deletes a SCRAM user', () => users(tools, nodes))
  await check(context, 'configs: sets, describes and deletes quotas', () => quotas(tools, nodes))
  await check(context, 'delegation-tokens: creates, describes, renews and expires', () => tokens(tools, nodes))
  const admin = loginOf(nodes, 'admin', 'PLAIN')
  for (const [command, expected] of otherTools(tools)) {
    await check(context, `${command.split(' ')[0]} works with --command-config`, async () => {
      assert.match(await tools.succeed(admin, command, { input: 'one\ntwo\n' }), expected)
    })
  }
  await check(context, 'tools log in to a controller', async () => {
    const login = { ...admin, bootstrap: nodes.address('CONTROLLER', 1) }
    assert.match(
      await tools.succeed(login, 'metadata-quorum describe --status', { isController: true }),
      /LeaderId:\s+1/,
    )
    assert.match(await tools.succeed(login, 'acls --list', { isController: true }), /principal=User:alice/)
  })
}

/** Commands and their output. Later ones use the topic and the group of earlier ones. */
function otherTools(tools: JavaTools): (readonly [string, RegExp])[] {
  const offsets = tools.file(JSON.stringify({ version: 1, partitions: [{ topic: 'tools', partition: 0, offset: 1 }] }))
  return [
    ['topics --create --topic tools', /Created topic tools/],
    ['console-producer --topic tools --sync', /^[>\s]*$/],
    ['console-consumer --topic tools --group tools --from-beginning --max-messages 2', /^one\ntwo\n/],
    ['consumer-groups --describe --group tools', /tools\s+tools\s+0\s+2\s+2\s+0/],
    ['groups --list', /tools\s+Classic\s+consumer/],
    ['get-offsets --topic tools', /tools:0:2/],
    ['verifiable-producer --topic tools --max-messages 3', /"acked":3/],
    ['verifiable-consumer --topic tools --group-id verifiable --max-messages 5', /"maxOffset":4/],
    [
      'producer-perf-test --topic tools --num-records 100 --record-size 10 --throughput -1 --transactional-id tools',
      /^100 records sent/m,
    ],
    ['consumer-perf-test --topic tools --num-records 105 --timeout 60000', /, 105, /],
    ['transactions list', /^tools\s+1\s/m],
    ['e2e-latency --topic tools --num-records 10 --producer-acks all --record-size 10', /Avg latency/],
    [`delete-records --offset-json-file ${offsets}`, /low_watermark: 1/],
    [
      'configs --describe --all --entity-type brokers --entity-name 1',
      /delegation.token.secret.key=null sensitive=true/,
    ],
    ['log-dirs --describe --topic-list tools', /"partition":"tools-0"/],
    ['leader-election --election-type preferred --topic tools --partition 0', /Valid replica already elected/],
    ['reassign-partitions --list', /No partition reassignments found/],
    ['cluster cluster-id', /Cluster ID: [\w-]{22}/],
    ['broker-api-versions', /SaslAuthenticate\(36\): 0 to 2/],
    ['features describe', /Feature: metadata.version/],
    ['metadata-quorum describe --status', /LeaderId:\s+1/],
    ['client-metrics --list', /^\s*$/],
    ['share-groups --list', /^\s*$/],
    ['streams-groups --list', /^\s*$/],
  ]
}

async function acls(tools: JavaTools, nodes: NodeGroup): Promise<void> {
  const [admin, bob] = [loginOf(nodes, 'admin'), loginOf(nodes, 'bob')]
  await tools.succeed(admin, 'topics --create --topic letters')
  await tools.untilPrints(bob, 'topics --list', /^\s*$/)
  const rules = '--allow-principal User:bob --producer --consumer --topic letters --group letters'
  await tools.fail(bob, `acls --add ${rules}`, /ClusterAuthorizationException/)
  await tools.succeed(admin, `acls --add ${rules}`)
  await tools.untilPrints(admin, 'acls --list --principal User:bob', /(permissionType=ALLOW.*){5}/s)
  await tools.succeed(bob, 'console-producer --topic letters --sync', { input: 'hello\n' })
  const read = 'console-consumer --topic letters --group letters --from-beginning --max-messages 1'
  assert.equal(await tools.succeed(bob, read), 'hello\n')
  await tools.fail(bob, 'topics --delete --topic letters', /Authorization failed/i)
  const denial =
    '--deny-principal User:bob --deny-host 127.0.0.1 --deny-host 0:0:0:0:0:0:0:1 --topic let --resource-pattern-type prefixed'
  await tools.succeed(admin, `acls --add ${denial}`)
  await tools.untilPrints(admin, 'acls --list --topic letters --resource-pattern-type match', /permissionType=DENY/)
  await tools.untilPrints(bob, 'topics --list', /^\s*$/)
  await tools.succeed(admin, `acls --remove --force ${denial}`)
  await tools.untilPrints(bob, 'topics --list', /^letters\n$/)
  await tools.succeed(admin, `acls --remove --force ${rules}`)
  await tools.untilPrints(bob, 'topics --list', /^\s*$/)
}

async function users(tools: JavaTools, nodes: NodeGroup): Promise<void> {
  const [admin, carol] = [loginOf(nodes, 'admin'), loginOf(nodes, 'carol', 'SCRAM-SHA-512')]
  const configs = 'configs --entity-type users --entity-name carol'
  const set = (settings: string) => `${configs} --alter --add-config SCRAM-SHA-512=[${settings}]`
  await tools.fail(loginOf(nodes, 'bob'), set('password=other'), /ClusterAuthorizationException/)
  await tools.succeed(admin, set(`iterations=8192,password=${carol.password}`))
  await tools.untilPrints(admin, `${configs} --describe`, /SCRAM-SHA-512=iterations=8192/)
  await tools.untilPrints(carol, 'cluster cluster-id', /Cluster ID/)
  const changed = { ...carol, password: passwordOf('carol-again') }
  await tools.succeed(admin, set(`password=${changed.password}`))
  await tools.untilPrints(changed, 'cluster cluster-id', /Cluster ID/)
  await tools.fail(carol, 'cluster cluster-id', /invalid credentials/)
  await tools.succeed(admin, `${configs} --alter --delete-config SCRAM-SHA-512`)
  await eventually(() => tools.fail(changed, 'cluster cluster-id', /invalid credentials/))
}

async function quotas(tools: JavaTools, nodes: NodeGroup): Promise<void> {
  const admin = loginOf(nodes, 'admin')
  for (const [entity, quota] of [
    ['users --entity-name dave', 'request_percentage'],
    ['users --entity-default', 'controller_mutation_rate'],
    ['users --entity-name dave --entity-type clients --entity-name app', 'producer_byte_rate'],
    ['clients --entity-name app', 'consumer_byte_rate'],
    ['ips --entity-name 127.0.0.2', 'connection_creation_rate'],
  ]) {
    const configs = `configs --entity-type ${entity}`
    await tools.succeed(admin, `${configs} --alter --add-config ${quota}=50`)
    await tools.untilPrints(admin, `${configs} --describe`, new RegExp(`${quota}=50`))
    await tools.succeed(admin, `${configs} --alter --delete-config ${quota}`)
    await eventually(async () => assert.doesNotMatch(await tools.succeed(admin, `${configs} --describe`), /=50/))
  }
}

async function tokens(tools: JavaTools, nodes: NodeGroup): Promise<void> {
  const [admin, alice, bob] = [loginOf(nodes, 'admin'), loginOf(nodes, 'alice'), loginOf(nodes, 'bob')]
  const token = await tools.createToken(admin, '--owner-principal User:dave --renewer-principal User:bob')
  await tools.untilPrints(
    bob,
    'delegation-tokens --describe --owner-principal User:dave',
    /User:dave\s+User:admin\s+\[User:bob\]/,
  )
  assert.match(
    await tools.succeed(alice, 'delegation-tokens --describe --owner-principal User:dave'),
    /Total number of tokens : 0/,
  )
  await tools.untilPrints(token, 'cluster cluster-id', /Cluster ID/)
  const renew = `delegation-tokens --renew --renew-time-period 600000 --hmac ${token.password}`
  await tools.fail(alice, renew, /DelegationTokenOwnerMismatchException/)
  await tools.fail(token, renew, /UnsupportedByAuthenticationException/)
  assert.match(await tools.succeed(bob, renew), /Completed renew operation/)
  await tools.succeed(bob, `delegation-tokens --expire --expiry-time-period -1 --hmac ${token.password}`)
  await eventually(() => tools.fail(token, 'cluster cluster-id', /SaslAuthenticationException/))
}
