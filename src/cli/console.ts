/** `ottla console`: the web console for any Kafka cluster. */
import { randomBytes } from 'node:crypto'
import { setMaxListeners } from 'node:events'
import { Failure, Status, usage } from '../kafka-client/failure.js'
import { isLoopback } from '../runtime/host-addresses.js'
import { prepareCodecs } from '../runtime/node/codecs.js'
import { MachineNames } from '../runtime/node/machine-names.js'
import { whileAlive } from '../runtime/node/real-next-tick.js'
import { printable } from '../runtime/text.js'
import { remoteRegistry } from '../serde/registry/remote-registry.js'
import { CLUSTER_NAME_LENGTH_MAX, parseClusterName, readClusterName } from '../services/console/cluster-name.js'
import { CLIENT, startConsole } from '../services/console/server.js'
import { type ConsoleIdentity, User } from '../services/console/user.js'
import { parseAddress } from '../services/http/address.js'
import { type AllowedHosts, parseAllowedHosts } from '../services/http/allowed-hosts.js'
import { resolveAddressed, type TargetFlags } from './connection/target.js'
import { createLogger } from './node/logger.js'
import { say } from './output.js'
import { onSignals } from './signals.js'

export interface ConsoleFlags extends TargetFlags {
  readonly listen: string
  /** The timeout of a request, in ms. */
  readonly timeout?: number
  readonly readOnly?: boolean
  readonly clusterName?: string
  readonly allowedHosts?: readonly string[]
}

/** Runs until a signal stops it. Resolves with the exit status. */
export async function runConsole(servers: string | undefined, flags: ConsoleFlags): Promise<number> {
  prepareCodecs()
  const end = new AbortController()
  setMaxListeners(0, end.signal)
  try {
    await whileAlive(() => serve(servers, flags, end.signal))
    return Status.OK
  } catch (error) {
    const { code, message } = error as Error & { readonly code?: unknown }
    const problem = code === 'EADDRINUSE' ? `--listen ${flags.listen}: the port is in use; choose another one` : message
    process.stderr.write(`ottla: ${printable(problem)}\n`)
    return error instanceof Failure ? error.status : Status.FAILED
  } finally {
    end.abort()
  }
}

async function serve(servers: string | undefined, flags: ConsoleFlags, signal: AbortSignal): Promise<void> {
  const { listen, readOnly: isReadOnly = false, timeout: timeoutMs = CLIENT.timeoutMs } = flags
  const address = parseAddress(listen, '127.0.0.1')
  if (address === null) throw usage(`--listen '${listen}': allowed is a port, host:port, or :port for every interface`)
  const allowedHosts = allowedHostsOfFlag(flags.allowedHosts ?? [])
  const target = await resolveAddressed(servers, flags, process.env, timeoutMs)
  const { properties, settings: given, commandConfig, profile } = target
  const settings = properties.has('client.id') ? given : { ...given, ...CLIENT, timeoutMs }
  const givenName = parseClusterName(flags.clusterName ?? profile?.slice(0, CLUSTER_NAME_LENGTH_MAX), '--cluster-name')
  const remote = await target.registry()
  const access = { settings, registry: remote && remoteRegistry(remote, signal) }
  const identity: ConsoleIdentity = {
    name: null,
    isValid: async () => true,
    node: () => null,
    connect: async () => access,
  }
  const needsName = flags.clusterName === undefined && profile === null
  const clusterName = (await visitCluster(identity, needsName)) ?? givenName
  // If the console uses the user's credentials, require a token even on loopback. Otherwise any other user of this
  // machine could act with those credentials.
  const needsToken = !isLoopback(address.host) || commandConfig !== undefined || flags.mskIam !== undefined
  const chosen = process.env.OTTLA_CONSOLE_TOKEN?.trim() || null
  const token = chosen ?? (needsToken ? randomBytes(18).toString('base64url') : null)
  const { logger } = await createLogger('warn', undefined)
  const options = { login: { identity, token }, tls: null, hasRegistry: remote !== null, nodeId: null, isReadOnly }
  const server = await startConsole({ ...address, ...options, allowedHosts, clusterName, logger })
  const stopped = new Promise(resolve => onSignals(['SIGINT', 'SIGTERM', 'SIGHUP'], resolve))
  const about = profile === null ? '' : ` for profile ${profile}`
  say(`console on ${server.url}${about}${token === chosen ? '' : `\nlog in with the token ${token}`}`)
  await stopped
  await server.close()
}

function allowedHostsOfFlag(entries: readonly string[]): AllowedHosts {
  const machine = new MachineNames()
  try {
    const patterns = parseAllowedHosts(entries, '--allowed-hosts')
    return { patterns, setting: 'the flag --allowed-hosts of ottla console', isOwn: name => machine.has(name) }
  } catch (error) {
    throw usage((error as Error).message)
  }
}

/**
 * Tests the connection, so that a wrong address or login fails at startup instead of on every console page. If
 * `needsName` is set, returns the cluster name from the configs of the brokers.
 */
async function visitCluster(identity: ConsoleIdentity, needsName: boolean): Promise<string | null> {
  const user = new User(identity)
  const { client } = await user.context()
  try {
    const brokers = (await client.metadata([])).brokers.map(({ nodeId }) => nodeId)
    return needsName ? await readClusterName(client, brokers) : null
  } finally {
    user.close()
  }
}
