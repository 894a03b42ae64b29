import assert from 'node:assert/strict'
import { randomUUID } from 'node:crypto'
import { join } from 'node:path'
import type { TestContext } from 'node:test'
import { type Broker, createBroker } from '#src/broker/create-broker.js'
import { STANDARD_AUTHORIZER } from '#src/config/authorizer.js'
import { clusterProfile } from '#src/config/profiles.js'
import { renderProperties } from '#src/config/properties.js'
import { brokerConfigFrom } from '#src/config/start.js'
import { format } from '#src/metadata/format/bootstrap.js'
import { buildFormatOptions } from '#src/metadata/format/node-format.js'
import { embeddedPorts } from '#src/testing/node-ports.js'
import { freePort } from '../../harness/ports.js'
import { commandsFor } from '../../src/cli/admin/run.js'
import { keepingLogger } from '../quiet-logger.js'
import { scratchFolder, writeInto } from '../system/scratch-folder.js'

type Options = Readonly<Record<string, string>>

const SCRAM = 'SCRAM-SHA-512'
const scramModule = (user: string, password: string) =>
  `org.apache.kafka.common.security.scram.ScramLoginModule required username="${user}" password="${password}";`

/** The configs of a node that logs in to the others with a JAAS config. */
export function nodeLogin(mechanism: string, jaas: string): Options {
  return {
    'sasl.mechanism.inter.broker.protocol': mechanism,
    'sasl.mechanism.controller.protocol': mechanism,
    'sasl.enabled.mechanisms': [...new Set([mechanism, 'SCRAM-SHA-256', SCRAM])].join(),
    [`listener.name.client.${mechanism.toLowerCase()}.sasl.jaas.config`]: jaas,
    [`listener.name.controller.${mechanism.toLowerCase()}.sasl.jaas.config`]: jaas,
  }
}

export function scramLogin(user: string, password = `${user}-secret`): Options {
  return nodeLogin(SCRAM, scramModule(user, password))
}

/** The command config of a SCRAM user. */
export function clientLogin(user: string, password = `${user}-secret`): Options {
  const jaas = scramModule(user, password)
  return { 'security.protocol': 'SASL_PLAINTEXT', 'sasl.mechanism': SCRAM, 'sasl.jaas.config': jaas }
}

/**
 * Starts nodes as the security guide does, but without TLS. Unlike the nodes of `startCluster`, they can restart with
 * other configs. The super users admin, node and node2 exist, each with the password NAME-secret.
 */
export async function startSaslNodes(t: TestContext, optionsOf: (nodeId: number) => Options, ids = [1, 2, 3]) {
  const running = new Map<number, Broker>()
  t.after(() => {
    for (const broker of running.values()) broker.abandon()
  })
  const folder = scratchFolder(t)
  const firstPort = await freePort(2 * ids.length)
  const addressOf = (id: number, isController = false) => `127.0.0.1:${firstPort + 2 * (id - 1) + Number(isController)}`
  const loggers = new Map(ids.map(id => [id, keepingLogger()]))
  const users = ['admin', 'node', 'node2']

  const start = async (id: number, options = optionsOf(id)): Promise<void> => {
    const roles = options['process.roles'] ?? 'broker,controller'
    const voters = ids.filter(other => optionsOf(other)['process.roles'] !== 'broker')
    const listeners = [
      ...(roles === 'controller' ? [] : [`CLIENT://${addressOf(id)}`]),
      ...(roles === 'broker' ? [] : [`CONTROLLER://${addressOf(id, true)}`]),
    ]
    const properties = {
      ...clusterProfile(ids.length),
      'node.id': String(id),
      'log.dirs': join(folder, String(id)),
      'controller.quorum.voters': voters.map(voter => `${voter}@${addressOf(voter, true)}`).join(),
      'controller.quorum.election.timeout.ms': '200',
      'controller.quorum.election.backoff.max.ms': '200',
      'broker.heartbeat.interval.ms': '200',
      listeners: listeners.join(),
      'inter.broker.listener.name': 'CLIENT',
      'listener.security.protocol.map': 'CLIENT:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT',
      'connection.failed.authentication.delay.ms': '10',
      'authorizer.class.name': STANDARD_AUTHORIZER,
      'super.users': users.map(user => `User:${user}`).join(';'),
      'delegation.token.secret.key': 'tokens',
      ...options,
    }
    const loaded = brokerConfigFrom({ properties: new Map(Object.entries(properties)) })
    assert.ok(loaded.ok, loaded.ok ? '' : loaded.lines.join('\n'))
    const ports = { ...embeddedPorts(true), isDataTemporary: true, logger: loggers.get(id)! }
    const addScram = users.map(user => `${SCRAM}=[name=${user},password=${user}-secret]`)
    const choices = { clusterId: 'MkU3OEVBNTcwNTJENDM2Qg', quorum: { kind: 'static' }, ignoreFormatted: true } as const
    const formatPorts = { disk: ports.disk, wallTime: ports.clock.wallTime, uuid: ports.random.uuid }
    format(buildFormatOptions(loaded.config, { ...choices, addScram }), formatPorts)
    const broker = createBroker(loaded.config, ports)
    running.set(id, broker)
    await broker.start()
  }
  await Promise.all(ids.map(id => start(id)))

  const catchUp = () => Promise.all([...running.values()].filter(one => one.isServing).map(one => one.catchUp()))
  await catchUp()
  const bootstrapServers = ids.map(id => addressOf(id)).join()
  return {
    bootstrapServers,
    addressOf,
    start,
    catchUp,
    stop: (id: number) => running.get(id)!.stop(),
    broker: (id: number) => running.get(id)!,
    logOf: (id: number) =>
      loggers
        .get(id)!
        .lines.map(({ level, message }) => `${level} ${message}`)
        .join('\n'),
    commandsOf: (user: string, password?: string) => {
      const file = writeInto(folder, randomUUID(), renderProperties(Object.entries(clientLogin(user, password)), []))
      return commandsFor({ bootstrapServers }, { OTTLA_COMMAND_CONFIG: file })
    },
  }
}
