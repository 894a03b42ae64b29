/** `ottla restore SOURCE -b HOST`: restores topics into a running cluster. */
import { ErrorCode } from '#protocol/errors.js'
import type { Environment } from '../../config/sources.js'
import { topicNameProblem } from '../../controller/topic-name.js'
import { SCHEMAS_TOPIC } from '../../kafka-client/admin/topics.js'
import { Failure, hasCode, usage } from '../../kafka-client/failure.js'
import { REAL_TIME } from '../../runtime/node/real-time.js'
import { isDamage } from '../../tools/backup/format/document.js'
import { expectNoOverdueRecords } from '../../tools/backup/restore/expiry.js'
import type { RestoreProgress, TopicRestoreJob } from '../../tools/restore/job.js'
import { planTopicRestore } from '../../tools/restore/plan.js'
import { restoreTopics } from '../../tools/restore/restore-topics.js'
import { isSelected, matches } from '../../tools/transfer/source/selection.js'
import { withDestination } from '../admin/backup/destination.js'
import { throttle } from '../admin/moves/flags.js'
import { type AdminSession, runSession } from '../admin/session.js'
import { counted, sizeText } from '../admin/table.js'
import type { Stdio } from '../admin/terminal.js'
import { listed, oneOf, timeout } from '../flag-values.js'
import { announceCut, describeLacks, findLacks, INCOMPLETE_STATUS } from './incomplete.js'
import { parseChoices, parseFlag, type RestoreFlags } from './restore-flags.js'
import { RestoreReport } from './restore-report.js'

const PARTS = ['groups', 'schemas']
const DAMAGE_REMEDY =
  '`ottla backup verify` names the damaged topics. Restore the others with --exclude, and these from an earlier ' +
  'backup with --backup'

type Choices = ReturnType<typeof parseClusterChoices>

/** Resolves with the exit status. Throws Failure for invalid flags. */
export function restoreIntoCluster(source: string, flags: RestoreFlags, stdio: Stdio, env: Environment) {
  const choices = parseClusterChoices(flags)
  const options = { ...flags, timeout: parseFlag('--timeout', flags.timeout ?? '30s', timeout)! }
  return runSession(stdio, env, options, session => run(session, source, choices, flags), flags.json)
}

function parseClusterChoices(flags: RestoreFlags) {
  const {
    topics: named,
    exclude = [],
    backup = null,
    atMs,
    replicationFactor = null,
    keepsOldRecords,
  } = parseChoices(flags)
  if (named === undefined) throw usage("add --topics with the topics to restore, or --topics '*' for all")
  const topics = named.filter(name => !exclude.some(pattern => matches(pattern, name)))
  if (topics.length === 0) throw usage('--exclude leaves no topic to restore')
  const as = parseFlag('--as', flags.as, parseNewName) ?? null
  if (as !== null && (topics.length > 1 || topics[0]!.includes('*'))) throw usage('--as needs one topic, without *')
  if (as === null && topics.includes(SCHEMAS_TOPIC)) {
    throw usage(`schemas return with the topics that use them. For all records of ${SCHEMAS_TOPIC}, add --as NAME`)
  }
  const without = parseFlag('--without', flags.without?.join(), listed(oneOf(PARTS))) ?? []
  const rate = parseFlag('--throttle', flags.throttle, throttle)
  return {
    selection: { topics, exclude },
    as: as === topics[0] ? null : as,
    backup,
    at: atMs === undefined ? null : { timeMs: atMs, text: flags.at! },
    replicationFactor,
    keepsOldRecords,
    restoresGroups: !without.includes('groups'),
    restoresSchemas: !without.includes('schemas') && !exclude.includes(SCHEMAS_TOPIC),
    waitsForDeletion: flags.waitForDelete === true,
    bytesPerSecond: typeof rate === 'number' ? rate : Infinity,
  }
}

function parseNewName(name: string): string {
  const isReserved = !isSelected({ topics: [], exclude: [SCHEMAS_TOPIC] }, name)
  const problem = isReserved ? 'The cluster needs this name for itself.' : topicNameProblem(name)
  if (problem !== null) throw new Error(problem)
  return name
}

async function run(session: AdminSession, source: string, choices: Choices, flags: RestoreFlags): Promise<void> {
  const { terminal } = session
  const plan = await withJob(session, source, choices, async job => {
    const planned = await planTopicRestore(job)
    if (!flags.allowExpiry && planned.stage !== 'sealed')
      await expectNoOverdueRecords(job, planned.source, planned.topics, planned.target.defaults, Date.now())
    job.signal.throwIfAborted()
    return planned
  })
  const report = new RestoreReport(session, plan, choices.as !== null)
  const problemDetails = findLacks(plan.source.manifest, { ...choices, restoresCluster: false })
  const toData = (groups: typeof plan.groups) => ({ ...report.toData(groups), problemDetails })
  if (!flags.json) await terminal.print(report.describePlan())
  for (const line of report.takeWarnings()) terminal.note(line)
  const { cutProblems } = plan.source
  if (flags.dryRun || !flags.yes) for (const line of announceCut(problemDetails, cutProblems)) terminal.note(line)
  const action = `restore ${counted(plan.topics.length, 'topic')}`
  if (!(await session.confirm(action, toData(plan.groups), flags.json ? report.describePlan() : []))) return
  const groups = await withJob(session, source, choices, job => restoreTopics(job, plan)).catch(error => {
    if (hasCode(error, ErrorCode.PRODUCER_FENCED)) throw error
    terminal.note(
      'The restore has not finished. To continue, run the command again. Until then, nobody can read or write the ' +
        'topics that it has begun. To give one up, delete it.',
    )
    throw error
  })
  for (const line of report.takeWarnings()) terminal.note(line)
  await session.show(toData(groups), report.describeResult(groups))
  if (problemDetails.length > 0) throw new Failure(describeLacks(problemDetails, cutProblems), INCOMPLETE_STATUS)
  const missed = report.findMissed(groups).length
  if (missed > 0)
    throw new Failure(`the records are restored, but not the offsets of ${counted(missed, 'group')}`, INCOMPLETE_STATUS)
}

/** Runs a step with an open store. Between the steps, Ctrl-C ends the process at once, also during the question. */
async function withJob<T>(
  session: AdminSession,
  source: string,
  choices: Choices,
  step: (job: TopicRestoreJob) => Promise<T>,
): Promise<T> {
  const { client, terminal } = session
  const onProgress = (progress: RestoreProgress) => terminal.progress(describeProgress(progress))
  const onObstacle = (topic: string) =>
    terminal.note(`Waiting for the name. In another terminal, run: ${session.formatCommand('topics', 'delete', topic)}`)
  let result: T | undefined
  await withDestination(source, async (store, signal) => {
    // Closing the client ends the requests in progress.
    signal.addEventListener('abort', () => client.close())
    result = await step({ ...choices, client, store, clock: REAL_TIME, signal, onProgress, onObstacle }).catch(
      error => {
        signal.throwIfAborted()
        throw isDamage(error) ? new Failure(`${error.message}. ${DAMAGE_REMEDY}`) : error
      },
    )
  }).catch(error => {
    // A Ctrl-C that came too late to stop the step is not a failure.
    if (result === undefined) throw error
  })
  return result!
}

function describeProgress(progress: RestoreProgress): string {
  if (progress.step === 'search') return `Searched ${counted(progress.backups, 'backup')}`
  const amount = `${sizeText(progress.bytes)} of ${sizeText(progress.totalBytes)}`
  return progress.step === 'schemas' ? `Looked for schemas in ${amount}` : `Restored ${amount}`
}
