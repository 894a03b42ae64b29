import type { ConfigMap } from '../../config/layers.js'
import { PORT_MAX } from '../../kafka-client/address.js'
import type { ClientSettings } from '../../kafka-client/connections.js'
import { readCommandConfig } from '../../kafka-client/dial-security.js'
import { usage } from '../../kafka-client/failure.js'
import type { Address } from '../../runtime/host-addresses.js'

export const DEFAULT_SERVER = 'localhost:9092'

export interface ConnectionOptions {
  readonly bootstrapServer?: string | undefined
  readonly commandConfig?: string | undefined
  /** The value of --msk-iam: an AWS region, or 'auto'. */
  readonly mskIam?: string | undefined
  /** The timeout of a request, in ms. */
  readonly timeout: number
}

/** Converts the connection flags to client settings. Also returns the properties of --command-config. */
export async function loadClientSettings(
  options: ConnectionOptions,
): Promise<ClientSettings & { properties: ConfigMap }> {
  const path = options.commandConfig || undefined
  const { security, properties } = await readCommandConfig(path, options.mskIam).catch(error => {
    throw usage(error.message)
  })
  const servers = options.bootstrapServer ?? properties.get('bootstrap.servers') ?? DEFAULT_SERVER
  const clientId = properties.get('client.id')?.trim() ?? 'ottla'
  return { bootstrap: servers.split(',').map(parseServer), security, clientId, timeoutMs: options.timeout, properties }
}

/** Parses host:port. A prefix such as PLAINTEXT:// is ignored, as in Kafka's clients. */
function parseServer(text: string): Address {
  const match = /^(?:\w+:\/\/)?(?:\[([\w:.%]+)\]|([\w.-]+)):(\d{1,5})$/.exec(text.trim())
  const port = Number(match?.[3])
  if (match === null || port < 1 || port > PORT_MAX) {
    const shown = text.slice(text.lastIndexOf('@') + 1)
    throw usage(`bootstrap server '${shown}': allowed is only host:port, with a port from 1 to ${PORT_MAX}`)
  }
  return { host: match[1] ?? match[2]!, port }
}
