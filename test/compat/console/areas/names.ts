/** Every page with names as long as those of a company, on screens of three widths. */

import assert from 'node:assert/strict'
import { ConsumerGroupDescribe } from '#protocol/messages/consumer-group-describe.js'
import { Metadata } from '#protocol/messages/metadata.js'
import { groupBy } from '#src/base/lists.js'
import { loadClientSettings } from '#src/cli/connection/client-settings.js'
import { startCluster } from '#src/index.js'
import { groupOffsets } from '#src/kafka-client/admin/group-offsets.js'
import { Client } from '#src/kafka-client/client.js'
import { runOrThrow } from '../../../harness/process.js'
import { joinIdle } from '../../../support/idle-member.js'
import { TransactionalProducer } from '../../../support/transactional-producer.js'
import { eventually } from '../../../support/wait.js'
import { registryClient } from '../registry-client.js'
import type { ConsoleSuite } from '../suite.js'
import type { Tab } from '../tab.js'
import { OTTLA } from '../target.js'

const PACKAGE = 'com.example.shop.orders.v1'
const TOPIC = 'production.europe.shop.orders.fulfilment_events.v1.deadletter'
const SUBJECT = `${TOPIC}-value`
const GROUP = 'com.example.shop.fulfilment.warehouse_notifications.production'
const CLIENT = `${GROUP}-0b8f6c1e-52d7-4c39-a1f4-7e9d03b6a2c5-StreamThread-1-consumer`
const USER = 'warehouse_notifications@production.serviceaccounts.example.com'
const HOST = 'kafka0.brokers.messaging.production.eucentral1.internal.example.com'
const FIELD = 'value.deliveryInstructions.shippingAddress.postalCode'
const EVENTS = `syntax = "proto3"; package ${PACKAGE};
  message Placed { Delivery delivery_instructions = 1; }
  message Delivery { message Address { string postal_code = 1; } Address shipping_address = 1; }
  message PaymentAuthorizationDeclined {}`
const MESSAGES = `/messages?topic=${TOPIC}`

/** The path of a view, a text that shows that it has loaded, and the buttons and fields that lead on from there. */
type View = readonly [path: string, text: string, ...steps: (string | Record<string, string | boolean>)[]]

const VIEWS: Readonly<Record<string, View>> = {
  health: ['/', 'Partitions'],
  topics: ['/topics', TOPIC],
  'new-topic': ['/topics', TOPIC, 'Create topic', { Name: `${TOPIC}.retry` }],
  topic: [`/topics?topic=${TOPIC}`, 'Leader'],
  'delete-topic': [`/topics?topic=${TOPIC}`, 'Leader', 'Delete topic'],
  'message-topics': ['/messages', TOPIC],
  messages: [`${MESSAGES}&columns=${FIELD},headers.ce_type`, '10115'],
  message: [`${MESSAGES}&message=0-0`, 'kafka_dlt-exception-fqcn'],
  columns: [MESSAGES, '10115', 'Columns'],
  export: [MESSAGES, '10115', 'Export'],
  produce: [MESSAGES, '10115', 'Produce', { 'Value type': `${PACKAGE}.PaymentAuthorizationDeclined` }],
  resend: [`${MESSAGES}&message=0-0`, 'kafka_dlt-exception-fqcn', 'Resend', { 'Edit first': true }],
  groups: ['/groups', GROUP],
  'topic-groups': [`/groups?topic=${TOPIC}`, GROUP],
  group: [`/groups?group=${GROUP}`, TOPIC],
  members: [`/groups?group=${GROUP}`, TOPIC, 'Members'],
  reset: [`/groups?group=${GROUP}`, TOPIC, 'Reset offsets', { Topic: TOPIC }],
  'reset-preview': [`/groups?group=${GROUP}`, TOPIC, 'Reset offsets', 'Preview'],
  transactions: ['/transactions', CLIENT],
  subjects: ['/schemas', SUBJECT],
  subject: [`/schemas?subject=${SUBJECT}`, 'Placed'],
  register: ['/schemas', SUBJECT, 'New subject', { Subject: SUBJECT }],
  configs: ['/configs?type=topic', TOPIC],
  'topic-configs': [`/configs?type=topic&name=${TOPIC}`, 'cleanup.policy'],
  'broker-configs': ['/configs?type=broker&name=1', 'advertised.listeners'],
  users: ['/access', USER],
  acls: ['/access?tab=acls', USER],
  acl: ['/access?tab=acls', USER, 'Add ACL', { Principal: USER, 'Resource name': TOPIC }],
  quotas: ['/access?tab=quotas', USER],
  brokers: ['/nodes', HOST],
  broker: ['/nodes?node=1', HOST],
  quorum: ['/nodes?tab=quorum', 'Leader'],
  reassign: [
    '/nodes?tab=reassignments',
    'Reassignments',
    'Reassign partitions',
    { Topic: TOPIC, 'Replication factor': '2' },
  ],
  'reassign-preview': [
    '/nodes?tab=reassignments',
    'Reassignments',
    'Reassign partitions',
    { Topic: TOPIC, 'Replication factor': '2' },
    'Preview',
  ],
  clients: ['/timeline', CLIENT],
}

async function startCompany({ defer }: ConsoleSuite) {
  const options = {
    'console.cluster.name': 'production_europe_fulfilment_and_warehouse_notifications_standby',
    'broker.rack': 'northamerica-northeast1-a',
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:ANONYMOUS',
    'group.consumer.session.timeout.ms': 600_000,
    'group.consumer.max.session.timeout.ms': 600_000,
  }
  const topics = { [TOPIC]: { partitions: 2, replicationFactor: 1 } }
  const kafka = await startCluster({ brokers: 2, console: true, registry: true, topics, options })
  defer(() => kafka.close())
  const bootstrapServer = kafka.bootstrapServers
  await registryClient(kafka.registryUrl!)(`/subjects/${SUBJECT}/versions`, { schema: EVENTS, schemaType: 'PROTOBUF' })
  const ottla = (command: string, input = '') =>
    runOrThrow(process.execPath, [OTTLA, ...command.split(' '), '-b', bootstrapServer], { input })
  const record = {
    partition: 0,
    key: 'urn:example:shop:customer:europe:100042',
    value: { deliveryInstructions: { shippingAddress: { postalCode: '10115' } } },
    headers: {
      ce_type: `${PACKAGE}.Placed`,
      'kafka_dlt-exception-fqcn': 'org.springframework.kafka.listener.ListenerExecutionFailedException',
    },
  }
  await ottla(`produce ${TOPIC} --json --registry ${kafka.registryUrl}`, JSON.stringify(record))
  await ottla(`users set ${USER}`, 'secret')
  await ottla(`acls create --principal ${USER} --consumer --topic ${TOPIC} --group ${GROUP}`)
  await ottla(`configs set --user ${USER} --client ${CLIENT} producer_byte_rate=1000000`)
  const client = new Client(
    { ...(await loadClientSettings({ bootstrapServer, timeout: 60_000 })), clientId: CLIENT },
    () => {},
  )
  defer(() => client.close())
  await groupOffsets(client, GROUP).write([{ topic: TOPIC, partition: 0, offset: 0 }])
  await joinIdle(client, 'consumer', GROUP, TOPIC)
  await kafka.createTopics({ [`${TOPIC}.outbox`]: 1 })
  const producer = new TransactionalProducer(() => kafka.brokers, CLIENT, 0)
  await producer.init(900_000)
  await producer.send(`${TOPIC}.outbox`, 0, ['x'])
  return { consoleUrl: kafka.consoleUrl!, client }
}

/** Puts a long host name into the page's responses, as the nodes listen on loopback, and counts pending requests. */
async function renameHosts({ page }: Tab): Promise<void> {
  await page.addInitScript(`{
    const realFetch = fetch
    window.pendingRequests = 0
    window.fetch = async (...request) => {
      pendingRequests++
      try {
        const response = await realFetch(...request)
        return new Response((await response.text()).replace(/127\\.0\\.0\\.1|localhost/g, '${HOST}') || null, response)
      } finally {
        pendingRequests--
      }
    }
  }`)
}

export async function checks(suite: ConsoleSuite): Promise<void> {
  // The layout does not depend on the broker.
  if (suite.isKafka) return
  const { consoleUrl, client } = await startCompany(suite)
  for (const [area, views] of groupBy(Object.entries(VIEWS), ([, [path]]) => path.split('?')[0])) {
    await suite.check(`long names can be read in the views of ${area}`, async tab => {
      await renameHosts(tab)
      const cut: string[] = []
      for (const [name, [path, text, ...steps]] of views) {
        await tab.open(path, consoleUrl)
        await tab.see(text)
        for (const step of steps) await (typeof step === 'string' ? tab.click(step) : tab.fill(step))
        await eventually(async () => assert.equal(await tab.page.evaluate('pendingRequests'), 0), 30_000)
        cut.push(...(await tab.findCutTexts(`names-${name}`)))
      }
      assert.deepEqual(cut, [])
    })
  }
  await suite.check('long names can be read in the timeline', async tab => {
    await tab.open(`/timeline?client=${CLIENT}`, consoleUrl)
    await tab.see('Waiting for requests')
    await client.toAny(Metadata, { topics: [{ name: `${TOPIC}.retry` }], allowAutoTopicCreation: false })
    // Ask this broker, because the coordinator may be the other one. The API has one of the longest names.
    await client.toAny(ConsumerGroupDescribe, { groupIds: [GROUP], includeAuthorizedOperations: false })
    await tab.see(TOPIC)
    await tab.see(`group ${GROUP}`)
    assert.deepEqual(await tab.findCutTexts('names-timeline'), [])
  })
}
