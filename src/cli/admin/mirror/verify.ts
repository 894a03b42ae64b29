/** `ottla mirror verify`: compares the target of a mirror with its source. */
import { Failure } from '../../../kafka-client/failure.js'
import { nameOf } from '../../../kafka-client/partitions.js'
import { REAL_TIME, wallTime } from '../../../runtime/node/real-time.js'
import { expectTwoClusters } from '../../../tools/mirror/source-identity.js'
import { describeStatus, getWriter } from '../../../tools/mirror/status.js'
import { StateReader } from '../../../tools/mirror/target/state-log.js'
import type { MirrorSettings } from '../../../tools/mirror/types.js'
import { type VerifyJob, verifyMirror } from '../../../tools/mirror/verify.js'
import { KEYS_MAX } from '../../../tools/transfer/compare/log-comparison.js'
import { textOf } from '../../../tools/transfer/report.js'
import { isSelected, matches } from '../../../tools/transfer/source/selection.js'
import { DIFFERENT_STATUS, describeComparison, showProgress } from '../comparison.js'
import type { AdminSession } from '../session.js'
import { counted } from '../table.js'
import { runJob } from './job.js'
import { findOnlyMirror } from './promote.js'
import { blameSource, resolveSource, type SourceFlags } from './source.js'

const WAIT_MS = 60_000

interface Options extends SourceFlags {
  readonly name?: string
  readonly topics?: readonly string[]
  readonly exclude?: readonly string[]
  readonly without?: readonly string[]
  readonly allowGaps?: readonly string[]
  readonly throttle?: number | 'none'
  readonly configs: boolean
  readonly wait?: number
  readonly maxKeys?: number
}

export async function verify(session: AdminSession, options: Options, addresses: string | undefined): Promise<void> {
  const { client, terminal } = session
  const { throttle = 'none', wait = WAIT_MS, maxKeys: keysMax = KEYS_MAX } = options
  const connector = await resolveSource(addresses, options, session.env)
  const name = options.name ?? (await findOnlyMirror(session))
  const writer = await getWriter(client, name)
  const state = await new StateReader(client, name).catchUp()
  const { origin, promotion } = state.values
  if (origin === undefined) throw new Failure(`mirror '${name}' has not stored its settings yet`)
  if (origin.readsRegistry && !options.sourceRegistry) {
    terminal.note('Note: The mirror may read its schemas from a registry. To compare those, add --source-registry.')
  }
  const status = describeStatus(name, state, writer, wallTime())
  const reported = promotion?.result.missing ?? status.problems
  const problems = reported.map(textOf)
  const scope = chooseScope(options, origin.settings)
  // If retention deleted records before they were mirrored, both clusters lack them, and a comparison cannot notice. So
  // we take these losses from the mirror's own report.
  const deleted = reported
    .filter(
      ({ kind, topic = '' }) =>
        kind === 'records-deleted' && isSelected(scope.selection, topic) && !scope.allowsGaps(topic),
    )
    .map(({ text }) => text)
  // Report mirrored topics that the mirror no longer selects, because a promotion would make them writable too.
  const asked = { topics: options.topics ?? [], exclude: options.exclude ?? [] }
  const deselected = [...state.topics.keys()]
    .filter(topic => isSelected(asked, topic) && !isSelected(scope.selection, topic))
    .map(
      topic => `Topic '${topic}' has a copy, but the mirror no longer selects it. Delete the copy, or add --exclude.`,
    )
  await runJob(session, connector, async ({ target, signal }) => {
    const source = await connector.open(origin.settings.source)
    // Closing the clients ends the requests in progress.
    signal.addEventListener('abort', () => [source.client, target].map(one => one.close()))
    await source.client.metadata([]).catch(blameSource)
    await expectTwoClusters(source.client, target)
    terminal.progress('Waiting until the target has what the source has now')
    const comparison = await verifyMirror({
      ...scope,
      ...{ source, target, signal, keysMax, clock: REAL_TIME, onProgress: showProgress(terminal) },
      mirroredTopics: [...state.topics.keys()],
      promotedEnds: promotion ? new Map(promotion.result.ends.map(one => [nameOf(one), one.endOffset])) : null,
      waitMs: promotion || status.state === 'not running' ? 0 : wait,
      bytesPerSecond: throttle === 'none' ? Infinity : throttle,
    })
    const { wrong, records, partitions } = comparison
    const unchecked = [...comparison.unchecked, ...deleted, ...deselected]
    const isComplete = unchecked.length === 0
    const compared = `${counted(records, 'equal record')} in ${counted(partitions, 'partition')}`
    await session.show({ name, state: status.state, ...comparison, unchecked, isComplete, problems }, [
      `Compared mirror '${name}' (${status.state}) with its source at ${source.client.address}: ${compared}.`,
      ...(scope.without.length > 0 ? [`Left out: ${[...new Set(scope.without)].join(', ')}.`] : []),
      ...problems.map(text => `Reported by the mirror: ${text}`),
      ...describeComparison({ ...comparison, unchecked }, 'Note', Infinity),
    ])
    if (wrong.length > 0) throw new Failure('the target differs from the source', DIFFERENT_STATUS)
    if (!isComplete) throw new Failure('the comparison is incomplete')
  })
}

/** Combines the flags with the stored settings of the mirror. */
function chooseScope(
  options: Options,
  settings: MirrorSettings,
): Pick<VerifyJob, 'selection' | 'without' | 'allowsGaps'> {
  const { topics = settings.selection.topics, exclude = [], without = [], allowGaps = [] } = options
  const leftOut = {
    groups: !settings.copiesGroups,
    schemas: !settings.copiesSchemas,
    configs: !options.configs,
    hidden: settings.acceptsHidden,
  }
  return {
    selection: { topics, exclude: [...settings.selection.exclude, ...exclude] },
    without: [...without, ...Object.entries(leftOut).flatMap(([part, isLeftOut]) => (isLeftOut ? part : []))],
    allowsGaps: topic => [...allowGaps, ...(settings.allowGaps ?? [])].some(pattern => matches(pattern, topic)),
  }
}
