/**
 * Tells filtered records from lost ones. Both are committed and have no result, so we run an experiment: a fresh
 * consumer gets each such *suspect* again, without faults.
 *
 *   the same record   a copy with a new key   conclusion
 *   result            -                       lost
 *   no result         no result               filtered by its content
 *   no result         result                  lost, because it was marked as seen too early; or filtered by its key
 *
 * The *controls* are the suspects from before the first fault. No fault can have lost them, so they show what the
 * consumer's filter does.
 */
import { shown } from '../../base/place.js'
import { NotShown } from './check-target.js'
import type { Entry } from './ledger.js'
import type { Trial } from './trial.js'
import { withNewKey } from './workload.js'

const CONTROLS_MAX = 40
const UNCLEAR = 'a filter cannot be told from a loss'
const NO_FILTER = 'If every record must give a result, add --no-filter, which counts such records as lost'

/** Counts the filtered records among `unfinished`, and returns the lost ones. Throws NotShown if that is unclear. */
export async function withoutFiltered(trial: Trial, unfinished: readonly Entry[]): Promise<Entry[]> {
  const { ledger, plan } = trial
  trial.isTrapSet = false
  // An earlier fault may have left the process in a state in which all its work fails.
  await trial.restart('a restart')
  const suspects = unfinished.filter(entry => ledger.open.has(entry))
  if (suspects.length === 0) return []

  const isControl = (entry: Entry) => ledger.isBeforeFaults(entry, plan.graceMs)
  const controls = suspects.filter(isControl).slice(0, CONTROLS_MAX)
  const repeated = suspects.filter(
    entry => !isControl(entry) || ledger.seen.hasFinishedLate || controls.includes(entry),
  )
  const copied = repeated.filter(entry => entry.fault !== undefined || controls.length === 0 || isControl(entry))
  const { same, copy } = await writeAgain(trial, suspects, repeated, copied)

  // If the consumer commits before the work, a crash can lose a control too. So can an error of the dependency.
  const isErratic = (entry: Entry) => same.has(entry) && entry.errorStatus === undefined
  const erratic = ledger.seen.hasFinishedLate ? undefined : controls.find(isErratic)
  if (erratic !== undefined) {
    const facts = `the record ${shown(erratic.key)} gave no result before any fault, but gave one when written again`
    const sampling = 'If it samples on purpose, turn that off for the check'
    throw new NotShown(`${UNCLEAR}: ${facts}. The consumer drops records at random. ${NO_FILTER}. ${sampling}`)
  }
  const dependsOnKey = (entry: Entry) => !same.has(entry) && copy.has(entry)
  if (controls.some(dependsOnKey)) ledger.onFilterByKey()
  const lost = new Set(suspects.filter(entry => same.has(entry) || (dependsOnKey(entry) && !ledger.seen.filtersByKey)))
  for (const entry of lost) ledger.onWrittenAgain(entry, dependsOnKey(entry))

  // The user's function may give each record an id that our copy does not change.
  if (lost.size + controls.length + ledger.counts.filtered === 0 && typeof plan.records === 'function') {
    const facts = `the record ${shown(suspects[0]!.key)} gives no result, unlike all records before the first fault`
    const advice = `${NO_FILTER}. If the consumer filters, pass only records that give a result`
    throw new NotShown(`${UNCLEAR}: ${facts}. The consumer may mark records as seen too early. ${advice}`)
  }
  for (const entry of suspects) if (!lost.has(entry)) ledger.countFiltered(entry)
  return [...lost]
}

/** Runs the experiment. Returns the suspects that gave a result as the `same` record, and as a `copy`. */
async function writeAgain(trial: Trial, suspects: readonly Entry[], repeated: Entry[], copied: Entry[]) {
  const { ledger } = trial
  for (const entry of suspects) ledger.forget(entry)
  const probes = await trial.writeProbes([...repeated, ...copied.map(withNewKey)])

  // Silence proves nothing. So wait until later records have given results, and then for the grace period.
  trial.isFeeding = true
  await trial.recover(probes, entry => !ledger.isBehind(entry))
  await trial.untilQuiet(() => !probes.some(entry => ledger.open.has(entry)))
  const hasResult = probes.map(entry => !ledger.open.has(entry) || entry.stops !== undefined)
  for (const entry of probes) ledger.forget(entry)
  return {
    same: new Set(repeated.filter((_, index) => hasResult[index])),
    copy: new Set(copied.filter((_, index) => hasResult[repeated.length + index])),
  }
}
