/** Predicts whether nodes accept each other's logins. Open connections would hide a mistake until a restart. */
import { type MetadataImage, ResourceType, type ScramImage } from '../../metadata/image.js'
import { SCRAM_MECHANISMS } from '../../metadata/scram-keys.js'
import { parseJaasEntry } from './jaas.js'
import type { ClientMechanism, PeerLogin, ServerLogin } from './mechanism.js'
import { digest } from './plain.js'

/**
 * Returns null if this node cannot tell. SCRAM users belong to the cluster. With PLAIN each node lists its own users,
 * so `server`, the same listener of this node, stands for the others.
 */
export async function isLoginAccepted(
  client: ClientMechanism,
  server: ServerLogin | undefined,
  scram: ScramImage,
): Promise<boolean | null> {
  const type = SCRAM_MECHANISMS.find(({ name }) => name === client.name)?.type
  if (type !== undefined && client.user !== undefined && client.matches !== undefined) {
    const stored = scram.credential(type, client.user)
    return stored !== undefined && (await client.matches(stored))
  }
  if (client.name !== 'PLAIN' || client.user === undefined || server === undefined) return null
  const message = await client.begin().step(null)
  return (await server.step(message!)).kind === 'success'
}

/** A connection outlives a dynamic change of its node's login. The node's next connection uses the stored login. */
export function withStoredLogin(login: PeerLogin, configs: MetadataImage['configs']): PeerLogin {
  const name = `listener.name.${login.listenerName.toLowerCase()}.plain.sasl.jaas.config`
  const text = login.nodeId === null ? undefined : configs.of(ResourceType.BROKER, String(login.nodeId)).get(name)
  if (text === undefined) return login
  try {
    const { options } = parseJaasEntry(text, name)
    return { ...login, user: options.get('username') ?? '', passwordDigest: digest(options.get('password') ?? '') }
  } catch {
    // A node keeps its previous login if the stored one is invalid.
    return login
  }
}
