/** Decides what has become of the unfinished records. */
import { unique } from '../../base/lists.js'
import { listed } from '../../base/place.js'
import { nameOf } from '../../kafka-client/partitions.js'
import { counted } from '../../runtime/text.js'
import { NotShown } from './check-target.js'
import { withoutFiltered } from './filters.js'
import { fromTopics } from './finished-keys.js'
import type { Entry, TopicPosition } from './ledger.js'
import { Interrupted, type Trial } from './trial.js'

const UNFLUSHED =
  'The last records stayed unfinished and uncommitted when no more arrived. If the consumer waits for a full batch, ' +
  'let it also flush on a timer.'

/** A topic that the consumer has written to, but that the user has not named. */
interface OtherTopic {
  readonly name: string
  readonly size: number
  has(entry: Entry): boolean
}

/** Stops writing records, lets the consumer finish what it can, and reports the records that it has lost. */
export async function settle(trial: Trial): Promise<void> {
  const { ledger } = trial
  trial.isTrapSet = false
  await trial.untilQuiet(() => ledger.open.size === 0)
  const { backlog } = ledger
  if (backlog.length > 0) {
    // These records are stalled only if more records do not move them. They may wait for a batch, or be filtered.
    trial.isFeeding = true
    await trial.recover(backlog, entry => ledger.isInBacklog(entry))
    await trial.untilQuiet(() => ledger.passed.length === 0)
    if (trial.needsBatches) trial.warnings.add(UNFLUSHED)
  }
  await awaitRetries(trial)
  await reportLost(trial, await undeliverable(trial))
}

/** Waits for the records in retry topics, for as long as one is finished or committed within each timeout. */
async function awaitRetries(trial: Trial): Promise<void> {
  const { ledger } = trial
  const isAwaited = (entry: Entry) => !entry.passed || ledger.isInSilentTopic(entry)
  const count = () => ledger.retries.filter(isAwaited).length
  if (count() === 0) return
  for (let before = count(); before > 0 && (await trial.until('retries', () => count() < before));) before = count()
  await trial.untilQuiet(() => ledger.passed.length === 0)
}

/** Reports each unfinished record of a consumer that makes no progress: as lost, or as stalled. */
export async function onStall(trial: Trial, stall: string): Promise<void> {
  const { ledger } = trial
  const suspects = new Set(await undeliverable(trial))
  const stalled = [...ledger.open].filter(entry => !suspects.has(entry) && entry.stops === undefined)
  if (ledger.open.size > 0) expectSoundSetup(trial, [...ledger.open], await otherTopics(trial))
  for (const entry of stalled) ledger.report('stalled', entry, `it was neither finished nor committed: ${stall}`)
  if (stalled.length === 0 || !ledger.filters) await reportLost(trial, [...suspects])
  if (ledger.counts.lost + ledger.counts.stalled === 0) throw new NotShown(`no record gave a result: ${stall}`)
}

export function reportSkippedAtStart({ ledger, plan }: Trial): void {
  if (plan.allow.includes('start-at-end')) return
  for (const entry of ledger.skippedAtStart) ledger.report('lost', entry, entry.passed!.cause, entry.passed!.scenario)
}

/**
 * Lists the unfinished records that the group will not receive again. We read the committed offsets from the broker,
 * because the broker may have rejected a commit that we saw. We read the results afterwards, so that they include
 * all work before those commits.
 */
async function undeliverable(trial: Trial): Promise<Entry[]> {
  const { ledger, plan, target } = trial
  // Any group may read a retry topic. If several do, the slowest one may still get the record.
  const committed = new Map<string, number>()
  for (const group of unique([plan.group, ...(ledger.retries.length > 0 ? trial.watch.groups : [])])) {
    for (const one of await target.kafka.offsets(group, { timeout: '30s' })) {
      if (one.topic === plan.topic && group !== plan.group) continue
      committed.set(nameOf(one), Math.min(one.offset ?? 0, committed.get(nameOf(one)) ?? Infinity))
    }
  }
  const isCommitted = (one: TopicPosition) => one.offset < (committed.get(nameOf(one)) ?? 0)
  await trial.refresh()
  return [...ledger.open].filter(
    entry => entry.passed?.kind === 'skipped' || (entry.stops ?? [{ ...entry, topic: plan.topic }]).every(isCommitted),
  )
}

/** Returns the records that are not in a topic which the consumer may only log. Throws NotShown if that is unclear. */
function withoutLogged({ ledger }: Trial, suspects: readonly Entry[]): Entry[] {
  const others = suspects.filter(entry => !ledger.isInSilentTopic(entry))
  if (suspects.length > 0 && others.length === 0) {
    const { topic } = suspects[0]!.stops!.at(-1)!
    const fact = `the consumer reads ${topic}, and commits its records without a result`
    const advice = 'If it retries them later, a crash loses them. If it only logs dead letters, add --allow reads-back'
    throw new NotShown(`${fact}. ${advice}:${topic}`)
  }
  return others
}

async function reportLost(trial: Trial, unfinished: readonly Entry[]): Promise<void> {
  const { ledger, plan } = trial
  const suspects = withoutLogged(trial, unfinished)
  if (suspects.length === 0) return
  const topics = await otherTopics(trial)
  for (const entry of suspects) expectNoDeadLetter(trial, entry, topics)
  expectSoundSetup(trial, suspects, topics)

  // A record that was moved to a retry topic has passed every filter.
  let lost = suspects.filter(({ stops }) => stops !== undefined)
  try {
    if (lost.length === 0) lost = plan.mayFilter ? await withoutFiltered(trial, suspects) : suspects
  } catch (error) {
    if (!(error instanceof Interrupted)) throw error
    throw new NotShown(`${trial.examiner.finished.name} shows no more results, even after a restart: ${error.message}`)
  }
  for (const entry of lost) {
    const cause = entry.passed?.cause ?? 'the group moved past it, although no commit covered it'
    ledger.report('lost', entry, cause, entry.passed?.scenario)
  }
}

/**
 * Throws NotShown if we made a record's work fail, and the consumer moved it to another topic. That topic may be a
 * dead letter queue or a mere error log, so we ask the user. A topic that also has the finished records is neither.
 */
function expectNoDeadLetter(trial: Trial, entry: Entry, topics: readonly OtherTopic[]): void {
  const hasFailed =
    entry.passed?.scenario === 'work-error' || entry.fault === 'error' || entry.errorStatus !== undefined
  if (!hasFailed && entry.stops === undefined) return
  const topic = topics.find(each => each.has(entry) && !hasAllRecords(trial, each))
  if (topic !== undefined) throw unnamedTopicError('failed records', topic.name)
}

function hasAllRecords(trial: Trial, { size }: OtherTopic): boolean {
  const { seen, passed } = trial.ledger
  return seen.finishedCount > 0 && size - passed.length > seen.finishedCount / 2
}

/** Lists the topics whose records the check has not followed, and the moves at which it has refused no write. */
export function noteUntried(trial: Trial): void {
  const { plan, untried, watch, ledger, refusedMoves } = trial
  const deadLetters = plan.deadLetters?.filter(name => !watch.followedTopics.has(name)) ?? []
  const others = writtenTopics(trial).filter(name => !name.startsWith(`${plan.group}-`))
  if (others.length > 0) untried.add(`the writes to ${listed(others)}. Check them separately with --output.`)
  if (deadLetters.length > 0) untried.add(`what becomes of the records in ${listed(deadLetters)}.`)
  for (const [topic, reset] of watch.resets) {
    if (reset === 'unknown') untried.add(`where the consumer starts in ${topic} without a committed offset.`)
  }

  for (const to of unique([...(plan.deadLetters ?? []), ...ledger.seen.sources.keys()])) {
    const refused = refusedMoves.filter(move => move.to === to).map(({ from }) => from)
    const missed = [...(ledger.seen.sources.get(to) ?? [])].filter(from => !refused.includes(from))
    if (missed.length > 0) untried.add(`a refused write from ${listed(missed)} to ${to}.`)
    else if (refused.length === 0) untried.add(`a refused write to ${to}.`)
  }
}

function writtenTopics({ target, plan }: Trial): string[] {
  const traced = target.kafka.trace({ api: 'Produce' }).requests.flatMap(request => request.topics)
  return unique(traced).filter(name => ![plan.topic, plan.output, ...(plan.deadLetters ?? [])].includes(name))
}

async function otherTopics(trial: Trial): Promise<OtherTopic[]> {
  const { target, ledger } = trial
  const topics: OtherTopic[] = []
  for (const name of writtenTopics(trial)) {
    const keys = new Set(await fromTopics([name], target, ledger.isKey).next())
    topics.push({ name, size: keys.size, has: ({ key, offset }) => keys.has(key) || keys.has(`${key} ${offset}`) })
  }
  return topics
}

/** Throws NotShown if a mistake in the setup of the check may be the reason why these records seem unfinished. */
function expectSoundSetup(trial: Trial, open: readonly Entry[], topics: readonly OtherTopic[]): void {
  const { ledger, examiner, watch } = trial
  const { finished } = examiner
  const records = counted(open.length, 'unfinished record')
  const mayFinishThem = (topic: OtherTopic) => !hasAllRecords(trial, topic) || watch.topics.has(topic.name)
  const { name } = topics.find(topic => open.every(topic.has) && mayFinishThem(topic)) ?? {}
  if (name !== undefined) throw unnamedTopicError(`the ${records}`, name)
  if (ledger.seen.hasStrangeDeadLetter)
    throw new NotShown("a dead letter has no record's key in its own key, value or headers")
  if (ledger.seen.finishedCount === 0) throw examiner.noKeysError()
  if (finished.hasShrunk) throw new NotShown(`${finished.name} has lost lines. The consumer must open it for appending`)
  if (open.every(({ key }) => examiner.oldLines.has(key))) {
    throw new NotShown(`${finished.name} had the keys of the ${records} before the check began. Empty it`)
  }
  if (open.every(({ isCopy }) => isCopy) && !ledger.seen.hasFinishedCopy) {
    const advice = "Report each record's Kafka key. If the consumer deduplicates by another field, pass 5,000 records"
    throw new NotShown(`the input was reused with new keys, but none was finished. ${advice}`)
  }
}

function unnamedTopicError(records: string, topic: string): NotShown {
  const advice = `If that is a retry or dead letter topic, add --dead-letter ${topic}. If not, they are lost`
  return new NotShown(`the consumer wrote ${records} to ${topic}. ${advice}`)
}
