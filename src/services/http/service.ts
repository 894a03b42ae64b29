/** Setup code shared by the registry server and the console server. */
import type { Broker } from '../../broker/create-broker.js'
import type { BrokerConfig } from '../../config/broker-config.js'
import { createNodeClock } from '../../runtime/node/clock.js'
import type { Logger } from '../../runtime/ports.js'
import { printable } from '../../runtime/text.js'
import type { ReportSeries } from '../metrics/catalog.js'
import type { HttpAddress } from './address.js'
import type { AllowedHosts } from './allowed-hosts.js'
import { chooseLoginListener, type LoginListener } from './login-listener.js'
import { Logins } from './logins.js'
import { allowedHostsOf } from './own-names.js'
import type { Route } from './route.js'
import { addressOfOption } from './settings.js'

export interface ServiceOptions {
  readonly config: BrokerConfig
  readonly logger: Logger
  /** Returns the running node, or null if there is none. */
  readonly broker: () => Broker | null
  /** Whether we run in the container image. If so, the default bind host is the Kafka listeners' host. */
  readonly isImage?: boolean | undefined
  readonly podMonitoring?: PodMonitoring | undefined
}

/** What a pod of the Helm chart adds to the monitoring of its node. */
export interface PodMonitoring {
  readonly routes: readonly Route[]
  /** Whether /readyz?in-sync must fail although the node is in sync, so that Kubernetes stops no further pod. */
  isRolloutPaused(): Promise<boolean>
  reportMetrics(report: ReportSeries): void
}

export interface ServiceParts extends ServiceOptions {
  readonly listener: LoginListener
  readonly logins: Logins
  readonly allowedHosts: AllowedHosts
}

/** Sets up the logins for the services. Throws with a message for the user if the options are invalid. */
export function servicePartsOf(options: ServiceOptions): ServiceParts {
  const { config, broker, logger } = options
  const listener = chooseLoginListener(config, broker)
  const logins = new Logins(listener, broker, createNodeClock(), logger)
  return { ...options, listener, logins, allowedHosts: allowedHostsOf(config, broker) }
}

/** Starts a server at the address configured by `option`. Rejects with a message that names the option. */
export async function listenAs<T>(
  option: 'registry.listener' | 'console.listener',
  { config, isImage = false }: ServiceOptions,
  listen: (address: HttpAddress) => Promise<T>,
): Promise<T> {
  const text = config.get(option) ?? ''
  const address = addressOfOption(option, text, config, isImage)
  try {
    return await listen(address)
  } catch (cause) {
    const { code, message } = cause as Error & { readonly code?: string }
    const problem = code === 'EADDRINUSE' ? 'the port is in use; choose another one' : message
    throw new Error(`${option}=${printable(text)}: ${problem}`, { cause })
  }
}
