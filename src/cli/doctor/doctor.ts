import { parseAddress } from '../../kafka-client/address.js'
import { readCommandConfig } from '../../kafka-client/dial-security.js'
import { shellWord } from '../../kafka-client/failure.js'
import type { Address } from '../../runtime/host-addresses.js'
import { lookUpAllAddresses } from '../../runtime/node/name-lookups.js'
import { printable } from '../../runtime/text.js'
import { causeWithFlags, withFlags } from '../../tools/doctor/causes.js'
import type { ExaminedClient } from '../../tools/doctor/client.js'
import { examine } from '../../tools/doctor/examine.js'
import type { DoctorReport } from '../../tools/doctor/finding.js'
import { resolveServers } from '../connection/target.js'
import { duration } from '../flag-values.js'
import { errorLine } from '../json-errors.js'
import { say, USAGE_STATUS } from '../output.js'
import { reportJson, reportText } from './report.js'

export interface DoctorOptions {
  readonly bootstrapServer?: string
  readonly commandConfig?: string
  readonly profile?: string
  readonly json?: boolean
  readonly mskIam?: string
  /** A duration, as the user wrote it. */
  readonly timeout: string
}

const ADDRESSES_MAX = 1000
const TIMEOUT_MS_MIN = 100
const TIMEOUT_MS_MAX = 86_400_000

/** Prints the report. Resolves with the exit status: 1 if a finding is an error, 2 if the arguments are wrong. */
export async function doctor(address: string | undefined, options: DoctorOptions): Promise<number> {
  let given: Parameters<typeof examine>
  try {
    const { servers, commandConfig } = await resolveServers(address, options, process.env)
    given = [addressesOf(servers), await clientOf(commandConfig, options.mskIam), timeoutOf(options.timeout)]
  } catch (error) {
    process.stderr.write(`ottla: ${printable((error as Error).message)}\n`)
    if (options.json) process.stdout.write(errorLine((error as Error).message, USAGE_STATUS))
    return USAGE_STATUS
  }
  const report = withCluster(await examine(...given), address ?? options.bootstrapServer, options)
  say(options.json ? reportJson(report) : reportText(report))
  return report.ok ? 0 : 1
}

/** Adds the connection flags to each suggested command, so that pasting it cannot change another cluster. */
function withCluster(
  report: DoctorReport,
  address: string | undefined,
  { commandConfig, profile, mskIam }: DoctorOptions,
): DoctorReport {
  const flags = Object.entries({
    '-b': address,
    '--command-config': commandConfig,
    '--profile': profile,
    '--msk-iam': mskIam,
  })
  const words = flags.flatMap(([flag, value]) => (value === undefined ? [] : [flag, shellWord(value)]))
  const causes = report.causes.map(cause => causeWithFlags(cause, words))
  return { ...report, causes, findings: report.findings.map(finding => withFlags(finding, words)) }
}

function addressesOf(servers: string): Address[] {
  const texts = servers.split(',')
  if (texts.length > ADDRESSES_MAX) throw new Error(`allowed are at most ${ADDRESSES_MAX} addresses`)
  return texts.map(text => {
    const address = parseAddress(text)
    if (address !== null) return address
    // Hide everything before an '@', because a URL may contain a password.
    throw new Error(`'${text.replace(/^.*@/s, '...@')}': allowed is host:port, such as localhost:9092 or [::1]:9092`)
  })
}

function timeoutOf(text: string): number {
  try {
    const timeoutMs = duration(text)
    if (timeoutMs >= TIMEOUT_MS_MIN && timeoutMs <= TIMEOUT_MS_MAX) return timeoutMs
  } catch (cause) {
    throw new Error(`--timeout '${text}' is invalid. ${(cause as Error).message}`, { cause })
  }
  throw new Error(`--timeout '${text}': allowed is 100ms to 1d, such as 30s`)
}

/** Describes the client whose connection the doctor examines. `path` is its Java properties file. */
export async function clientOf(path: string | undefined, mskIam?: string): Promise<ExaminedClient> {
  const { security, properties } = await readCommandConfig(path, mskIam)
  return {
    security,
    options: properties,
    resolve: async host => (await lookUpAllAddresses(host)).map(({ address }) => address),
    wallTime: Date.now,
  }
}
