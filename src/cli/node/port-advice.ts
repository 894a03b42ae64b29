import type { BrokerConfig } from '../../config/broker-config.js'
import { parseAddress } from '../../services/http/address.js'
import type { ConfigChoices } from './load-config.js'

/**
 * If `ottla start` fails because a port is in use, returns a sentence with the flag that changes that port. Returns
 * null for other errors, and for listeners that the user has configured by name.
 */
export function portAdvice(
  error: unknown,
  config: BrokerConfig,
  file: string | undefined,
  choices: ConfigChoices,
): string | null {
  const port = portInUse(error)
  if (port === null) return null
  const flag = (['http', 'registry', 'console'] as const).findLast(
    name => parseAddress(choices[name] ?? '', '')?.port === port,
  )
  if (flag !== undefined) return `Set the port with --${flag} PORT`

  if (file !== undefined || 'listeners' in choices.override) return null
  const { controllerListeners, brokerListeners } = config.node
  if (brokerListeners.some(listener => listener.port === port)) return 'Choose another port for clients with --port'
  if (!controllerListeners.some(listener => listener.port === port)) return null
  const [forClients] = brokerListeners
  return `${port} is the controller's default port. With --port ${forClients?.port}, the controller takes any free port`
}

function portInUse(error: unknown): number | null {
  if (!(error instanceof Error)) return null
  const { code, port } = error as Error & { readonly code?: string; readonly port?: number }
  return code === 'EADDRINUSE' ? (port ?? null) : portInUse(error.cause)
}
