/** Keeps the restored records of a secured cluster from anonymous clients. See docs/operate/restore.md. */
import { randomBytes } from 'node:crypto'
import { join } from 'node:path'
import { ACLS_WITHOUT_AUTHORIZER, refusesAcls, STANDARD_AUTHORIZER, superUsersOf } from '../../config/authorizer.js'
import type { BrokerConfig } from '../../config/broker-config.js'
import { renderProperties } from '../../config/properties.js'
import { Failure, shellWord } from '../../kafka-client/failure.js'
import { SCRAM_MECHANISMS } from '../../metadata/scram-keys.js'
import { MECHANISM_CLASSES } from '../../security/sasl/classes.js'
import type { BackupManifest } from '../../tools/backup/format/manifest.js'
import { writeDurableFile } from '../durable-file.js'
import type { RestoreTarget, RestoreTargetFlags } from './restore-target.js'

/** The user of the nodes and of their owner. The name is its own, so that all users of the backup can return. */
const ADMIN = 'restore-admin'
const ADMIN_FILE = 'admin.properties'

export interface ClosedStart {
  /** The configs that the nodes need besides the user's. */
  readonly override: Readonly<Record<string, string>>
  /** What to tell the user after the start command. */
  readonly advice: readonly string[]
  /** Stores the owner's client config. */
  save?(): void
}

/**
 * A backup has no listeners, keys or passwords. So nodes that have only defaults get a login of their own. Throws if
 * the user has configured nodes that would be more open than the old cluster.
 */
export function planClosedStart(
  { acls, scramUsers, isSecured }: BackupManifest,
  { nodes, folder, sharesLabel }: RestoreTarget,
  flags: RestoreTargetFlags,
): ClosedStart {
  const { config } = nodes[0]!
  const forClients = config.node.brokerListeners
  const isPlain = forClients.length > 0 && forClients.every(({ securityProtocol }) => securityProtocol === 'PLAINTEXT')
  const lacksLogin = isPlain && (isSecured === true || scramUsers.length > 0)
  const lacksAuthorizer = acls.length > 0 && refusesAcls(config.values)
  if (flags.allowAnonymous && lacksAuthorizer) {
    if (!flags.container) return { override: { [ACLS_WITHOUT_AUTHORIZER]: 'true' }, advice: [] }
    return { override: {}, advice: ['To start despite the ACLs, set KAFKA_ALLOW_ACLS_WITHOUT_AUTHORIZER=true.'] }
  }
  if (flags.allowAnonymous || !(lacksLogin || lacksAuthorizer)) return { override: {}, advice: [] }

  if (!isPlain || sharesLabel || flags.config !== undefined || flags.container) {
    const gap = lacksLogin ? 'have only PLAINTEXT listeners for clients' : 'have no authorizer.class.name for its ACLs'
    throw new Failure(
      `the backup is of a secured cluster, but the new nodes ${gap}. Give them the security configs of the old ` +
        'nodes. If everybody who reaches them may read the records, add --allow-anonymous',
    )
  }
  const password = randomBytes(24).toString('base64url')
  const login = `${MECHANISM_CLASSES.get('PLAIN')!.module} required username="${ADMIN}" password="${password}"`
  const path = join(folder?.path ?? config.node.metadataLogDir, ADMIN_FILE)
  const client = { 'security.protocol': 'SASL_PLAINTEXT', 'sasl.mechanism': 'PLAIN', 'sasl.jaas.config': `${login};` }
  return {
    override: {
      ...loginConfigs(config, `${login} user_${ADMIN}="${password}";`),
      ...((lacksAuthorizer || config.get('authorizer.class.name')) && {
        'authorizer.class.name': STANDARD_AUTHORIZER,
        'super.users': [...superUsersOf(config.get('super.users')), `User:${ADMIN}`].join(';'),
      }),
    },
    advice: [
      'The old cluster was secured, so clients must log in with SASL_PLAINTEXT. ' +
        `To do that as its administrator, add to each command: --command-config ${shellWord(path)}`,
    ],
    save: () => writeDurableFile(path, renderProperties(Object.entries(client), []), 'secret'),
  }
}

/** Turns on SASL for all listeners: PLAIN with these users, and SCRAM for those of the backup. */
function loginConfigs({ node }: BrokerConfig, plainUsers: string): Record<string, string> {
  const mechanisms = ['PLAIN', ...SCRAM_MECHANISMS.map(({ name }) => name)]
  const modules = node.listeners.flatMap(({ name }) =>
    mechanisms.map(mechanism => [
      `listener.name.${name}.${mechanism}.sasl.jaas.config`.toLowerCase(),
      mechanism === 'PLAIN' ? plainUsers : `${MECHANISM_CLASSES.get(mechanism)!.module} required;`,
    ]),
  )
  return {
    'listener.security.protocol.map': node.listeners.map(({ name }) => `${name}:SASL_PLAINTEXT`).join(','),
    'sasl.enabled.mechanisms': mechanisms.join(','),
    'sasl.mechanism.inter.broker.protocol': 'PLAIN',
    'sasl.mechanism.controller.protocol': 'PLAIN',
    ...Object.fromEntries(modules),
  }
}
