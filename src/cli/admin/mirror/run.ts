/** `ottla mirror SOURCE`: copies a cluster until it is told to stop. */
import { SCHEMAS_TOPIC } from '../../../kafka-client/admin/topics.js'
import { suggestion, usage } from '../../../kafka-client/failure.js'
import { now } from '../../../runtime/node/real-time.js'
import { runMirror } from '../../../tools/mirror/mirror.js'
import type { MirrorSettings, MirrorStatus } from '../../../tools/mirror/types.js'
import type { AdminSession } from '../session.js'
import { isInterruption, runJob } from './job.js'
import { blameSource, resolveSource, type SourceFlags } from './source.js'
import { statusData, summarizeStatus } from './status.js'

/** How often a log gets a line while the mirror is behind, and how often --json prints the status. */
const LINE_INTERVAL_MS = 60_000
const BEHIND_MS = 10_000

interface Options extends SourceFlags {
  readonly name?: string
  readonly topics?: readonly string[]
  readonly exclude?: readonly string[]
  readonly without?: readonly string[]
  readonly allowGaps?: readonly string[]
  readonly allowUnknownSchemas?: readonly string[]
  readonly acls?: boolean
  readonly replicationFactor?: number
  readonly throttle?: number | 'none'
  readonly stagingLimit?: number
  readonly json?: boolean
}

export async function run(session: AdminSession, options: Options, addresses: string | undefined): Promise<void> {
  if (addresses !== undefined && /^[a-z]+$/.test(addresses)) {
    throw usage(
      `'${addresses}' is neither host:port nor a command${suggestion(addresses, ['status', 'verify', 'promote'])}`,
    )
  }
  const { name = 'default', throttle = 'none' } = options
  const choices = chooseSettings(options)
  const connector = await resolveSource(addresses, options, session.env)
  try {
    await runJob(session, connector, async ports => {
      const source = await connector.open()
      const { topics } = await source.client.metadata(null).catch(blameSource)
      if (options.sourceRegistry && topics.some(topic => topic.name === SCHEMAS_TOPIC)) {
        ports.say('note', `The source has ${SCHEMAS_TOPIC}, so --source-registry is used only if that cannot be read.`)
      }
      if (source.client.isSecured && !session.client.isSecured) {
        session.terminal.note('Warning: the source is secured, but the target needs no login. Check who can reach it.')
      }
      const settings = { source: connector.addresses!, ...choices }
      const bytesPerSecond = throttle === 'none' ? Infinity : throttle
      const onStatus = createStatusPrinter(session, options.json ?? false)
      await runMirror({ ...ports, name, source, settings, bytesPerSecond, onStatus })
    })
  } catch (error) {
    if (!isInterruption(error)) throw error
  }
  session.terminal.note(`Mirror '${name}' has stopped. The same command continues it.`)
}

function chooseSettings(options: Options): Omit<MirrorSettings, 'source'> {
  const { topics = [], exclude = [], without = [], acls = false, replicationFactor = null } = options
  const copiesSchemas = !without.includes('schemas') && !exclude.includes(SCHEMAS_TOPIC)
  if (!copiesSchemas && options.sourceRegistry) throw usage('--source-registry has no effect if schemas are left out')
  const limit = options.stagingLimit === undefined ? {} : { stagedBytesMax: options.stagingLimit }
  const copiesGroups = !without.includes('groups')
  const { allowGaps = [], allowUnknownSchemas } = options
  const acceptances = {
    allowGaps,
    acceptsHidden: without.includes('hidden'),
    ...(allowUnknownSchemas && { allowUnknownSchemas }),
  }
  const parts = { copiesGroups, copiesSchemas, copiesAcls: acls }
  return { selection: { topics, exclude }, ...parts, replicationFactor, ...limit, ...acceptances }
}

/** Prints a line when the state changes. In between, a terminal has a progress line, and a log gets few lines. */
export function createStatusPrinter(session: AdminSession, isJson: boolean): (status: MirrorStatus) => void {
  const { terminal, client, target } = session
  let last: { readonly state: string; readonly isBehind: boolean; readonly atMs: number } | null = null
  return status => {
    const { name, source, state } = status
    if (last === null) {
      const profile = target.profile === null ? '' : ` (profile ${target.profile})`
      terminal.note(`Mirror '${name}' copies ${source} to ${client.address}${profile}.`)
    }
    const isBehind = state !== 'following' || status.lagMs > BEHIND_MS
    const repeats = isJson || (!terminal.stdio.stderr.isTTY && (isBehind || last?.isBehind))
    const line = summarizeStatus(status)
    if (state !== last?.state || (repeats && now() - last.atMs >= LINE_INTERVAL_MS)) {
      last = { state, isBehind, atMs: now() }
      // A full disk behind the output must not stop the mirror.
      session.show(statusData(status), [line]).catch(() => {})
    } else terminal.progress(line)
  }
}
