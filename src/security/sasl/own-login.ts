/** Predicts whether other nodes accept this node's login. Open connections would hide a mistake until a restart. */
import type { ScramImage } from '../../metadata/image.js'
import { SCRAM_MECHANISMS } from '../../metadata/scram-keys.js'
import type { ClientMechanism, ServerLogin } from './mechanism.js'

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
