import { saslOptions, scramUser } from '../jaas.js'
import { AUTHORIZER, type GroupNode, type GroupPlan, NodeGroup } from '../node-group.js'

/** `admin` is a super user. `alice` may use everything whose name starts with `PREFIX`. `bob` has no permission. */
const USERS = ['admin', 'alice', 'bob']
export const PREFIX = 'shop-'
/** The lifetime of a session on the listener SHORT. Clients renew it in its last tenth, which must allow for delays. */
export const SESSION_MS = 10_000

export function passwordOf(user: string): string {
  return `secret-of-${user}`
}

/** Returns a cluster without plaintext. Nodes use SCRAM to log in to brokers, and PLAIN to log in to controllers. */
export function securedPlan(name: string, nodes: readonly GroupNode[]): GroupPlan {
  const node = { username: 'node', password: passwordOf('node') }
  const plain = (users: readonly string[]) => Object.fromEntries(users.map(user => [`user_${user}`, passwordOf(user)]))
  return {
    name: `security-${name}`,
    nodes,
    listeners: { NODES: 'SASL_SSL', USERS: 'SASL_SSL', SHORT: 'SASL_SSL', OAUTH: 'SASL_SSL', MUTUAL: 'SSL' },
    scram: ['node', ...USERS].flatMap(user => scramUser(user, passwordOf(user))),
    clients: USERS,
    options: [
      'sasl.enabled.mechanisms=SCRAM-SHA-512',
      'sasl.mechanism.inter.broker.protocol=SCRAM-SHA-512',
      'sasl.mechanism.controller.protocol=PLAIN',
      ...saslOptions('NODES', { 'SCRAM-SHA-512': node }),
      ...saslOptions('CONTROLLER', { PLAIN: { ...node, ...plain(['node', 'admin']) } }),
      ...saslOptions('USERS', { PLAIN: plain(USERS), 'SCRAM-SHA-256': {}, 'SCRAM-SHA-512': {} }),
      ...saslOptions('SHORT', { 'SCRAM-SHA-256': {} }),
      `listener.name.short.scram-sha-256.connections.max.reauth.ms=${SESSION_MS}`,
      // Nodes have to re-authenticate too.
      'listener.name.nodes.scram-sha-512.connections.max.reauth.ms=10000',
      'listener.name.controller.plain.connections.max.reauth.ms=10000',
      'listener.name.mutual.ssl.client.auth=required',
      'ssl.principal.mapping.rules=RULE:^.*CN=([^,]+).*$/$1/,DEFAULT',
      `delegation.token.secret.key=${passwordOf('tokens')}`,
      AUTHORIZER,
      'super.users=User:node;User:admin',
      'auto.create.topics.enable=false',
      'group.initial.rebalance.delay.ms=0',
      // Quotas allow only short bursts.
      'quota.window.num=2',
    ],
  }
}

/** Starts the nodes with these ids (default: all), runs the body and removes the nodes. */
export async function withNodes(
  plan: GroupPlan,
  body: (nodes: NodeGroup) => Promise<void>,
  ids?: number[],
): Promise<void> {
  await using nodes = await NodeGroup.start(plan, ids)
  await body(nodes)
}
