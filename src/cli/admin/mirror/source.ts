/**
 * Connects to the source of a mirror. Only the flags --source-* describe it. The usual flags, the OTTLA_* variables and
 * the profile in use belong to the target, so the login of one cluster is never sent to the other.
 */
import { setMaxListeners } from 'node:events'
import type { Environment } from '../../../config/sources.js'
import { Client } from '../../../kafka-client/client.js'
import { Failure, usage } from '../../../kafka-client/failure.js'
import { addressText } from '../../../runtime/host-addresses.js'
import { type RemoteRegistry, remoteRegistry } from '../../../serde/registry/remote-registry.js'
import type { MirrorSource } from '../../../tools/mirror/types.js'
import { loadClientSettings } from '../../connection/client-settings.js'
import { resolveTarget, type Target } from '../../connection/target.js'

export interface SourceFlags {
  readonly sourceConfig?: string
  readonly sourceMskIam?: string
  readonly sourceProfile?: string
  readonly sourceRegistry?: string
  readonly timeout: number
}

const NO_TARGET_VARIABLES = {
  OTTLA_PROFILE: '',
  OTTLA_BOOTSTRAP_SERVER: undefined,
  OTTLA_COMMAND_CONFIG: undefined,
  OTTLA_REGISTRY: undefined,
}

export class SourceConnector {
  /** The bootstrap addresses that the user has given, directly or in a file. */
  readonly addresses: string | null
  readonly #cluster: Target
  readonly #registry: RemoteRegistry | null
  readonly #end = new AbortController()
  #source: MirrorSource | null = null

  constructor(addresses: string | null, cluster: Target, registry: RemoteRegistry | null) {
    this.addresses = addresses
    this.#cluster = cluster
    this.#registry = registry
    setMaxListeners(0, this.#end.signal)
  }

  /** Creates the clients once. `fallback` has the addresses for the case that the user has given none. */
  async open(fallback?: string): Promise<MirrorSource> {
    const { settings } = this.#cluster
    const bootstrapServer = this.addresses ?? fallback
    if (bootstrapServer === undefined) {
      throw usage('name the source, as in `ottla mirror SOURCE:9092 -b TARGET:9092`, or use `status` or `promote`')
    }
    const { bootstrap } = await loadClientSettings({ bootstrapServer, timeout: settings.timeoutMs })
    this.#source ??= {
      client: new Client({ ...settings, bootstrap }, () => {}),
      registry: this.#registry && remoteRegistry(this.#registry, this.#end.signal, settings.timeoutMs),
    }
    return this.#source
  }

  close(): void {
    this.#end.abort()
    this.#source?.client.close()
  }
}

/** Reads the settings of the source. It does not connect yet. */
export async function resolveSource(
  bootstrapServer: string | undefined,
  flags: SourceFlags,
  env: Environment,
): Promise<SourceConnector> {
  const { sourceConfig: commandConfig, sourceMskIam: mskIam, sourceProfile: profile, sourceRegistry: registry } = flags
  try {
    const named = { bootstrapServer, commandConfig, mskIam, profile, registry }
    const cluster = await resolveTarget(named, { ...env, ...NO_TARGET_VARIABLES }, flags.timeout)
    const isNamed = bootstrapServer !== undefined || cluster.properties.has('bootstrap.servers')
    const addresses = isNamed ? cluster.settings.bootstrap.map(addressText).join() : null
    return new SourceConnector(addresses, cluster, await cluster.registry())
  } catch (error) {
    return blameSource(error)
  }
}

/** Rethrows a Failure of the source with a message that names the source and its flags. */
export function blameSource(error: unknown): never {
  if (!(error instanceof Failure)) throw error
  const message = error.message.replace(/--(?:command-)?(config|msk-iam|profile|registry)\b/g, '--source-$1')
  throw Object.assign(new Failure(`the source: ${message}`, error.status, error.code), { cause: error })
}
